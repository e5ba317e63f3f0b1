package reexec_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/sys/reexec"
)

// roleEnv selects what a copy of the test binary does.
const roleEnv = "STOREBENCH_TEST_ROLE"

func TestMain(m *testing.M) {
	switch os.Getenv(roleEnv) {
	case "upgraded":
		fmt.Print(replaceAndRerun())
	case "linked":
		fmt.Print(replaceWithLink())
	case "again":
		fmt.Print("the same program")
	default:
		os.Exit(m.Run())
	}
}

// replaceAndRerun replaces this program's file and then runs Path.
func replaceAndRerun() string {
	path, err := reexec.Path()
	if err == nil {
		err = os.Remove(path)
	}
	if err == nil {
		err = os.WriteFile(path, []byte("#!/bin/sh\necho another program\n"), 0o755)
	}
	if err == nil {
		path, err = reexec.Path()
	}
	if err != nil {
		return err.Error()
	}
	cmd := exec.Command(path)
	cmd.Env = []string{roleEnv + "=again"}
	out, err := cmd.CombinedOutput()
	return fmt.Sprint(string(out), err)
}

// replaceWithLink replaces this program's file with a link to the running program, and returns Path.
func replaceWithLink() string {
	path, err := reexec.Path()
	if err == nil {
		err = os.Remove(path)
	}
	if err == nil {
		err = os.Symlink("/proc/self/exe", path)
	}
	if err == nil {
		path, err = reexec.Path()
	}
	return fmt.Sprint(path, " ", err)
}

// Path refers to the running program after its file is replaced, and not through a link that somebody could change.
func TestPathAfterUpgrade(t *testing.T) {
	t.Parallel()
	self, err := reexec.Path()
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.ReadFile(self)
	if err != nil {
		t.Fatal(err)
	}
	for role, want := range map[string]string{"upgraded": "the same program<nil>", "linked": "/proc/self/exe <nil>"} {
		path := filepath.Join(t.TempDir(), "program")
		if err := os.WriteFile(path, file, 0o755); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(path)
		cmd.Env = []string{roleEnv + "=" + role}
		out, err := cmd.CombinedOutput()
		if err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("output = %q, %v; want %q", out, err, want)
		}
	}
}
