package cli

import (
	"runtime/debug"
	"testing"
)

func TestBuildVersion(t *testing.T) {
	built := func(version string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Path: "storebench", Version: version}}
	}
	for name, test := range map[string]struct {
		linked string
		info   *debug.BuildInfo
		want   string
	}{
		"tag or go install": {"", built("v1.2.3"), "v1.2.3"},
		"dirty tree":        {"", built("v1.2.3+dirty"), "v1.2.3+dirty"},
		"go run":            {"", built("(devel)"), "devel"},
		"go test":           {"", built(""), "devel"},
		"no build info":     {"", nil, "devel"},
		"linker version":    {"v1.2.3", built("(devel)"), "v1.2.3"},
	} {
		if got := buildVersion(test.linked, test.info); got != test.want {
			t.Errorf("%s: buildVersion() = %q, want %q", name, got, test.want)
		}
	}
}
