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

// part tells a copy of this test program what to do.
const part = "STOREBENCH_TEST_PART"

func TestMain(m *testing.M) {
	switch os.Getenv(part) {
	case "upgraded":
		fmt.Print(upgraded())
	case "again":
		fmt.Print("the same program")
	default:
		os.Exit(m.Run())
	}
}

// upgraded puts another file in the place of this program's, and starts the program again.
func upgraded() string {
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
	again := exec.Command(path)
	again.Env = []string{part + "=again"}
	said, err := again.CombinedOutput()
	return fmt.Sprint(string(said), err)
}

// TestPathAfterAnUpgrade: a program whose file was replaced starts itself, and not the new one.
func TestPathAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	mine, err := reexec.Path()
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.ReadFile(mine)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, file, 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(path)
	cmd.Env = []string{part + "=upgraded"}
	said, err := cmd.CombinedOutput()
	if want := "the same program<nil>"; err != nil || strings.TrimSpace(string(said)) != want {
		t.Errorf("it said %q (%v), want %q", said, err, want)
	}
}
