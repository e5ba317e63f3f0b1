package results

var Decompress = decompress

const LogBegin, LogEnd, LogLineLength = logBegin, logEnd, logLineLength
