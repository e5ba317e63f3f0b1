package cli

import (
	"runtime/debug"
	"testing"
)

func TestRelease(t *testing.T) {
	built := func(version string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Path: "storebench", Version: version}}
	}
	for name, test := range map[string]struct {
		linked string
		info   *debug.BuildInfo
		want   string
	}{
		"a tag, or go install":  {"", built("v1.2.3"), "v1.2.3"},
		"with changes":          {"", built("v1.2.3+dirty"), "v1.2.3+dirty"},
		"go run":                {"", built("(devel)"), "devel"},
		"a test":                {"", built(""), "devel"},
		"nothing is known":      {"", nil, "devel"},
		"the linker knows more": {"v1.2.3", built("(devel)"), "v1.2.3"},
	} {
		if got := release(test.linked, test.info); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}
