package probes

import "strings"

// functionProbes maps nats-server functions, system calls and metric IDs, in lower case,
// to the probe that exercises them.
var functionProbes = map[string]string{
	"fsync":            "fsync",
	"fdatasync":        "fsync",
	"storemsg":         "block-write",
	"storerawmsg":      "block-write",
	"writemsgrecord":   "block-write",
	"block_write":      "block-write",
	"lastchecksum":     "last-checksum",
	"last_checksum":    "last-checksum",
	"writefullstate":   "full-state",
	"write_full_state": "full-state",
	"syncblocks":       "block-sync",
	"writetermvote":    "term-vote",
	"writestate":       "consumer-state",
	"recoverfullstate": "recovery",
}

// Resolve returns the name of the probe that exercises a nats-server function, such as
// WriteFullState, or that measures a metric, such as block_write. It ignores case, and
// returns any other name unchanged.
func Resolve(name string) string {
	if probe, ok := functionProbes[strings.ToLower(name)]; ok {
		return probe
	}
	return name
}
