package safejson

import (
	"errors"
	"strings"
	"testing"
)

type stream struct {
	Name   string
	Config *[100]int64
	Labels map[string]string
	Groups map[string][20]int64
}

// An input that would expand to many times its size is rejected.
func TestDecodeBudget(t *testing.T) {
	many := func(before, item, after string) string {
		return before + strings.Repeat(item+",", 2_000_000) + item + after
	}
	for _, tt := range []struct{ name, text, wantPath string }{
		{"small input", `[{"Name":"a","Config":null,"Labels":{"a":"b"}}]`, ""},
		{"memory proportional to input", "[" + strings.Repeat(`{"Name":"a name of some length, as many have"},`, 500_000) + "{}]", ""},
		{"whitespace", strings.Repeat(" ", 32<<20) + "[]", ""},
		{"empty structs", many("[", "{}", "]"), "the file"},
		{"nulls", many("[", "null", "]"), "the file"},
		{"pointers", "[" + strings.Repeat(`{"Config":[]},`, 200_000) + "{}]", "the file"},
		{"map entries", many(`[{"Labels":{`, `"a":""`, `}}]`), "Labels"},
		{"large map values", many(`[{"Groups":{`, `"a":[]`, `}}]`), "Groups"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var all []stream
			err := Decode(strings.NewReader(tt.text), 64<<20, &all)
			var budgetErr *BudgetError
			ok := err == nil
			if tt.wantPath != "" {
				ok = errors.As(err, &budgetErr) && budgetErr.Path == tt.wantPath
			}
			if !ok {
				t.Errorf("Decode() = %v, want a BudgetError with path %q (empty: no error)", err, tt.wantPath)
			}
		})
	}
	if err := Decode(strings.NewReader("[ ]"), 2, new([]int)); err == nil || !strings.Contains(err.Error(), "larger than") {
		t.Errorf("Decode(oversized input) = %v, want a size error", err)
	}
}
