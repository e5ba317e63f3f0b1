package cli

import (
	"runtime/debug"
	"testing"

	"storebench/internal/command"
)

func TestBuildVersion(t *testing.T) {
	built := func(version string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Path: "storebench", Version: version}}
	}
	for name, test := range map[string]struct {
		info *debug.BuildInfo
		want string
	}{
		"tag or go install": {built("v1.2.3"), "v1.2.3"},
		"dirty tree":        {built("v1.2.3+dirty"), "v1.2.3+dirty"},
		"go run":            {built("(devel)"), "devel"},
		"go test":           {built(""), "devel"},
		"no build info":     {nil, "devel"},
	} {
		if got := command.BuildVersion(test.info); got != test.want {
			t.Errorf("%s: buildVersion() = %q, want %q", name, got, test.want)
		}
	}
}
