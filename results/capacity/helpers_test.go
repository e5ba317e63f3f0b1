package capacity_test

import (
	"storebench/internal/testutil/runtest"
)

var (
	values  = runtest.Values
	benchOf = runtest.Bench
)
