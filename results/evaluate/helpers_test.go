package evaluate

import (
	"time"

	"storebench/internal/testutil/runtest"
)

const ms = time.Millisecond

var (
	started   = runtest.Started
	limit     = runtest.Threshold
	runOf     = runtest.New
	ops       = runtest.Ops
	latencies = runtest.Latencies
	lost      = runtest.WithDistribution
	around    = runtest.WithContext
	values    = runtest.Values
	times     = runtest.Repeat
)
