package results

var Decompress = plain

const LogBegin, LogEnd, LogLine = logBegin, logEnd, logLine
