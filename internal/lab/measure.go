//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// measure runs storebench with args and returns its result file. A wrapper is a command
// that executes storebench, such as strace. The exit code is the verdict's, so it is an
// error only if there is no result file, or if ctx ended the run.
func (r *runner) measure(ctx context.Context, t trial, wrapper []string, args ...string) (results.File, error) {
	storebench, err := r.storebenchPath(ctx)
	if err != nil {
		return results.File{}, err
	}
	path := filepath.Join(t.dir, "result.json")
	if err := os.RemoveAll(path); err != nil {
		return results.File{}, err
	}
	cmd := command(ctx, slices.Concat(wrapper, []string{storebench}, args, []string{"-o", "json=" + path})...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+t.dir) // keeps the run out of the user's history
	_, runErr := output(cmd)
	if ctx.Err() != nil {
		return results.File{}, ctx.Err()
	}
	run, err := readResult(path)
	if err != nil {
		return results.File{}, errors.Join(runErr, err)
	}
	return run, nil
}

// readResult reads a result file.
func readResult(path string) (results.File, error) {
	file, err := os.Open(path)
	if err != nil {
		return results.File{}, err
	}
	defer file.Close()
	result, err := results.Read(path, file)
	if err != nil {
		return results.File{}, err
	}
	// The lab writes the files of real servers back as a kernel with the defaults does, whatever this one's settings are.
	for _, run := range result.Runs() {
		clear(run.Host.Writeback)
	}
	return result, nil
}

// describeVerdict returns a verdict with the thresholds that led to it, such as "FAIL: fsync.p50 (device)".
func describeVerdict(status results.Status, findings []evaluate.Finding) string {
	var reasons []string
	for _, f := range findings {
		if f.Outcome.Status() != status || status == results.Pass {
			continue
		}
		reason := f.ID()
		if f.Cause != nil {
			reason += fmt.Sprintf(" (%s)", f.Cause.Name)
		}
		if !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	if len(reasons) > 4 {
		reasons = append(reasons[:3], fmt.Sprintf("%d more", len(reasons)-3))
	}
	return strings.TrimSuffix(strings.ToUpper(status.String())+": "+strings.Join(reasons, ", "), ": ")
}

// profileFlags saves a profile that extends raft with a workload in YAML, and returns the flags that select it.
// They are none if the workload is empty.
func (t trial) profileFlags(workload string) ([]string, error) {
	if workload == "" {
		return nil, nil
	}
	path := filepath.Join(t.dir, "profile.yaml")
	text := "name: validation\nextends: raft\nworkload:\n  " + workload + "\n"
	return []string{"--profile", path}, os.WriteFile(path, []byte(text), 0o644)
}

// checkWorkload runs check with a workload in YAML on a new volume.
func (r *runner) checkWorkload(ctx context.Context, t trial, spec volumeSpec, workload string, args ...string) (*results.Run, error) {
	profile, err := t.profileFlags(workload)
	if err != nil {
		return nil, err
	}
	if spec.noWBT { // the check may fail for this kernel's writeback settings, which readResult ignores
		args = append([]string{"--fail-fast=false"}, args...)
	}
	file, err := r.measureVolume(ctx, t, spec, "check", append(profile, args...)...)
	if err != nil {
		return nil, err
	}
	return file.Check.Volumes[0], nil
}
