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
	for _, tt := range []struct{ name, text, what string }{
		{"few", `[{"Name":"a","Config":null,"Labels":{"a":"b"}}]`, ""},
		{"with as much text", "[" + strings.Repeat(`{"Name":"a name of some length, as many have"},`, 500_000) + "{}]", ""},
		{"white space", strings.Repeat(" ", 32<<20) + "[]", ""},
		{"empty structs", many("[", "{}", "]"), "the file"},
		{"nulls", many("[", "null", "]"), "the file"},
		{"pointers", "[" + strings.Repeat(`{"Config":[]},`, 200_000) + "{}]", "the file"},
		{"entries of a map", many(`[{"Labels":{`, `"a":""`, `}}]`), "Labels"},
		{"large values of a map", many(`[{"Groups":{`, `"a":[]`, `}}]`), "Groups"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var all []stream
			err := Decode(strings.NewReader(tt.text), 64<<20, &all)
			var tooMany *BudgetError
			if errors.As(err, &tooMany); tt.what == "" && err != nil || tt.what != "" && (tooMany == nil || tooMany.Path != tt.what) {
				t.Errorf("%v, want too many things in %q", err, tt.what)
			}
		})
	}
	if err := Decode(strings.NewReader("[ ]"), 2, new([]int)); err == nil || !strings.Contains(err.Error(), "larger than") {
		t.Errorf("input over the limit: %v", err)
	}
}
