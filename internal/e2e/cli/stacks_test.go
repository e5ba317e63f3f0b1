//go:build e2e && linux

package cli

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/volumetest"
)

// TestStacks checks real FUSE file systems from a pod, which cannot see their daemons. Any
// volume meets the profile's threshold, so only the file system decides the verdict.
// It is not parallel, because a pod's mount namespace keeps the volumes of other tests in use.
func TestStacks(t *testing.T) {
	profile, err := os.ReadFile(shortProfile)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"rclone", "sshfs"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			stack := volumetest.Stacks[slices.IndexFunc(volumetest.Stacks, func(s volumetest.Stack) bool { return s.Name == name })]
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "short.yaml"), profile, 0o644); err != nil {
				t.Fatal(err)
			}
			result, err := stack.Check(t.Context(), clitest.Path, dir, "--profile", "short.yaml")
			if err != nil {
				t.Fatal(err)
			}
			if err := stack.Verify(result); err != nil {
				t.Errorf("got %v; %v", result, err)
			}
		})
	}
}
