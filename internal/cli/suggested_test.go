package cli

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestSuggestedCommandsAreComplete checks the commands that reports print in backquotes. Each must have its arguments,
// and none may depend on which run is the latest.
func TestSuggestedCommandsAreComplete(t *testing.T) {
	t.Parallel()
	suggested := regexp.MustCompile("`storebench ([^`\"]+)`")
	count := 0
	for _, dir := range []string{"internal/report", "internal/report/*", "internal/results/evaluate"} {
		paths, _ := filepath.Glob(inRepository(dir + "/*.go")) // the pattern is valid
		for _, path := range paths {
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			for _, match := range suggested.FindAllStringSubmatch(fileText(t, path), -1) {
				count++
				cmd, rest, err := newRoot().Find(strings.Fields(match[1]))
				if err == nil {
					cmd.InitDefaultHelpFlag()
					err = cmd.ParseFlags(rest)
				}
				if err != nil || len(cmd.Flags().Args()) == 0 && !slices.Contains(rest, "--help") {
					t.Errorf("%s: %s is incomplete or invalid: %v", path, match[0], err)
				}
			}
		}
	}
	if count < 4 {
		t.Errorf("found only %d commands", count)
	}
}
