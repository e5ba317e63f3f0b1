//go:build e2e && linux

package cli

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/faultfs"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/volumetest"
	"storebench/internal/text/units"
)

// lightWorkload lets three volumes share two CPUs with other tests.
var lightWorkload = []string{"--streams", "2", "--consumers", "2", "--rate", "50"}

// subdirs creates directories in parent, and returns their paths.
func subdirs(t *testing.T, parent string, names ...string) (dirs []string) {
	t.Helper()
	for _, name := range names {
		dirs = append(dirs, filepath.Join(parent, name))
		must(t, os.Mkdir(dirs[len(dirs)-1], 0o755))
	}
	return dirs
}

// countedTime returns the time that the value of a reading is about. For a saturation, that is its later half.
func countedTime(r measure.Reading) (from, to time.Time) {
	if r.Saturation == nil {
		return r.Start, r.Start
	}
	start := r.Start.Add(units.FromSeconds(r.Elapsed))
	for _, w := range r.Saturation.Windows {
		start = start.Add(-units.FromSeconds(w.Seconds))
	}
	length := units.FromSeconds(r.Saturation.Seconds)
	return start.Add(length / 2), start.Add(length)
}

// startSpreads returns, for each round that measured a metric, by how much its countedTime differs between the volumes.
func startSpreads(run *results.Check, metric metrics.Metric) (spreads []time.Duration) {
	spread := func(times []time.Time) time.Duration {
		return slices.MaxFunc(times, time.Time.Compare).Sub(slices.MinFunc(times, time.Time.Compare))
	}
	for round := range run.Volumes[0].Rounds.Readings(metric) {
		var starts, ends []time.Time
		for _, v := range run.Volumes {
			from, to := countedTime(v.Rounds.Readings(metric)[round])
			starts = append(starts, from)
			ends = append(ends, to)
		}
		spreads = append(spreads, max(spread(starts), spread(ends)))
	}
	return spreads
}

// TestPoolOverSSH checks three directories on one slow disk, of which one is local, one needs a copy of storebench, and
// one is far away. The test is not parallel, because busy CPUs rightly leave it open whether a limit is shared.
func TestPoolOverSSH(t *testing.T) {
	hosts := startSSHD(t)
	pool := volumetest.Block(t, faultfs.BlockConfig{Size: 2 << 30, Faults: volumetest.Faults(t, "flush 1ms", "bandwidth 60MB/s")})
	dirs := subdirs(t, pool.Path(), "local", "near", "a b;$(touch x)'%41")
	path := filepath.Join(t.TempDir(), "run.json")
	args := []string{dirs[0], "changed:" + dirs[1], "ssh://far" + dirs[2], "--profile", "quick", "--fail-fast=false", "-o", "text", "-o", path}
	o := clitest.Finish(t, hosts.check(t, append(args, lightWorkload...)...))
	run := clitest.ReadResult(t, path).File.Check
	t.Log(o.Stdout)

	combined := evaluate.CombinedCapacities(run)
	if len(combined) != 2 || combined[1].Limit != evaluate.SharedLimit || combined[1].Together > 1.25*60e6 {
		t.Errorf("want a shared limit of 60 MB/s, got %+v\n%s", combined, o.Stderr)
	}
	if got := run.Volumes[2].Volume.Path; got != dirs[2] {
		t.Errorf("the far host tested %s", got)
	}
	for _, metric := range []metrics.Metric{metrics.Fsync, metrics.WriteIOPS, metrics.WriteThroughput, metrics.Backlog, metrics.Election} {
		spreads := startSpreads(run, metric)
		t.Logf("the rounds of %s started within %v", metric, spreads)
		if len(spreads) == 0 || slices.Max(spreads) > 10*linkDelay {
			t.Errorf("the rounds of %s started within %v", metric, spreads)
		}
	}
	for _, dir := range dirs {
		clitest.RequireEmpty(t, dir)
	}
}

// loadedRun is a check of three volumes whose long round of the workload has begun.
type loadedRun struct {
	cmd    *exec.Cmd
	hosts  sshHosts
	disk   *faultfs.Block // of the last volume, which is on the host far
	dirs   []string
	result string
	output bytes.Buffer
}

func startLoadedRun(t *testing.T) *loadedRun {
	r := &loadedRun{hosts: startSSHD(t), disk: volumetest.Block(t, faultfs.BlockConfig{}), result: filepath.Join(t.TempDir(), "run.json")}
	r.dirs = append(subdirs(t, clitest.NewVolume(t), "a", "b"), r.disk.Path())
	args := []string{r.dirs[0], "empty:" + r.dirs[1], "ssh://far" + r.dirs[2], "--probe", "workload", "--duration", "4m", "-o", "text", "-o", r.result}
	r.cmd = r.hosts.check(t, append(args, lightWorkload...)...)
	r.cmd.Stdout = &r.output
	r.cmd.Stderr = &r.output
	must(t, r.cmd.Start())
	clitest.WaitFor(t, "the workload", waitTimeout, func() bool {
		return !slices.ContainsFunc(r.dirs, func(dir string) bool {
			files, _ := filepath.Glob(filepath.Join(dir, "storebench-*", "round-*", "*"))
			return len(files) == 0
		})
	})
	return r
}

// wait fails the test unless the check ends with an exit code long before its round would.
func (r *loadedRun) wait(t *testing.T, want int, text string) {
	t.Helper()
	began := time.Now()
	_ = r.cmd.Wait() // the exit code is checked below
	took := time.Since(began)
	t.Logf("the check ended after %v:\n%s", took, &r.output)
	if got := r.cmd.ProcessState.ExitCode(); got != want || took > waitTimeout || !strings.Contains(r.output.String(), text) {
		t.Errorf("exit code %d after %v, want %d and %q", got, took, want, text)
	}
}

// requireCleanup waits until no host has a scratch directory or a process of the check.
func (r *loadedRun) requireCleanup(t *testing.T) {
	t.Helper()
	clitest.WaitFor(t, "the cleanup", waitTimeout, func() bool {
		hasScratch := func(dir string) bool {
			found, _ := filepath.Glob(filepath.Join(dir, "storebench-*"))
			return len(found) > 0
		}
		return !slices.ContainsFunc(r.dirs, hasScratch) && !hasProcessWith(clitest.ProcessTag(t))
	})
}

// hasProcessWith reports whether any process has an environment variable.
func hasProcessWith(variable string) bool {
	paths, _ := filepath.Glob("/proc/[0-9]*/environ")
	return slices.ContainsFunc(paths, func(path string) bool {
		variables, _ := os.ReadFile(path)
		return bytes.Contains(variables, []byte(variable+"\x00"))
	})
}

// TestFaultsOfOneVolume: a fault in the middle of a round ends it on all volumes, and leaves nothing on any host.
func TestFaultsOfOneVolume(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*testing.T, *loadedRun){
		"hang": func(t *testing.T, r *loadedRun) {
			must(t, r.disk.SetFaults(volumetest.Faults(t, "hang after 0s for 10m")...))
			r.wait(t, exitFail, "The volume far:"+r.dirs[2]+" hung")
			if want := "`storebench clean far:" + r.dirs[2] + "`"; !strings.Contains(r.output.String(), want) {
				t.Errorf("the output lacks the hint %s", want)
			}
			must(t, r.disk.SetFaults())
		},
		"lost host": func(t *testing.T, r *loadedRun) {
			r.hosts.link.cut.Store(true)
			r.wait(t, exitInconclusive, "The host of a volume was lost")
			if want := "far:" + r.dirs[2] + " far:/dev/shm`"; !strings.Contains(r.output.String(), want) {
				t.Errorf("the output does not say how to clean %s", want)
			}
			if run := clitest.ReadResult(t, r.result).File.Check; !run.Volumes[2].HasIncident(results.HostLost) {
				t.Errorf("the incidents are %+v", run.Volumes[2].Incidents)
			}
		},
		"Ctrl-C": func(t *testing.T, r *loadedRun) {
			must(t, r.cmd.Process.Signal(os.Interrupt))
			r.wait(t, exitInterrupted, "interrupted")
		},
		"kill -9": func(t *testing.T, r *loadedRun) {
			must(t, r.cmd.Process.Kill())
			r.wait(t, -1, "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startLoadedRun(t)
			fault(t, r)
			r.requireCleanup(t)
		})
	}
}

// TestHostsThatAreRefused: nothing runs on any volume if one host cannot take part.
func TestHostsThatAreRefused(t *testing.T) {
	t.Parallel()
	hosts := startSSHD(t)
	dirs := subdirs(t, clitest.NewVolume(t), "a", "b")
	live := clitest.NewVolume(t)
	must(t, os.MkdirAll(filepath.Join(live, "jetstream", "APP", "streams", "ORDERS", "msgs"), 0o755))
	o := clitest.Finish(t, hosts.check(t, dirs[0], "ssh://near"+dirs[1], "ssh://far"+live))
	requireFailure(t, o, exitTool, "found JetStream data")
	for _, dir := range dirs {
		clitest.RequireEmpty(t, dir)
	}
}
