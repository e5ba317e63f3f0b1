package units

import "strings"

// JoinRange returns a text such as "1.1 to 2.2 GiB" for two formatted amounts, or one of them if they are the same.
func JoinRange(low, high string) string {
	if low == high {
		return high
	}
	lowNumber, lowUnit, _ := strings.Cut(low, " ")
	if _, highUnit, _ := strings.Cut(high, " "); lowUnit == highUnit {
		low = lowNumber
	}
	return low + " to " + high
}
