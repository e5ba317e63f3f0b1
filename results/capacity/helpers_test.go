package capacity_test

import (
	"storebench/internal/testutil/runtest"
)

var benchOf = runtest.Bench
