package capacity_test

import (
	"time"

	"storebench/internal/testutil/runtest"
)

const ms = time.Millisecond

var (
	values  = runtest.Values
	benchOf = runtest.Bench
)
