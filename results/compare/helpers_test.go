package compare

import (
	"time"

	"storebench/internal/testutil/runtest"
)

const ms = time.Millisecond

var (
	runOf     = runtest.New
	ops       = runtest.Ops
	latencies = runtest.Latencies
	lost      = runtest.Lost
	values    = runtest.Values
	times     = runtest.Repeat
)
