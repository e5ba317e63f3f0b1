package capacity_test

import (
	"time"

	"storebench/internal/testutil/runtest"
)

const ms = time.Millisecond

var (
	runOf     = runtest.New
	ops       = runtest.Ops
	latencies = runtest.Latencies
	values    = runtest.Values
	benchOf   = runtest.Bench
)
