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

// Path refers to the running program after its file is replaced.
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
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, file, 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(path)
	cmd.Env = []string{roleEnv + "=upgraded"}
	out, err := cmd.CombinedOutput()
	if want := "the same program<nil>"; err != nil || strings.TrimSpace(string(out)) != want {
		t.Errorf("output = %q, %v; want %q", out, err, want)
	}
}
