package evaluate

import (
	"time"

	"storebench/internal/testutil/runtest"
)

const ms = time.Millisecond

var (
	started      = runtest.Started
	newThreshold = runtest.Threshold
	runOf        = runtest.New
	ops          = runtest.Ops
	latencies    = runtest.Latencies
	withLost     = runtest.WithDistribution
	withContext  = runtest.WithContext
	values       = runtest.Values
	times        = runtest.Repeat
)
