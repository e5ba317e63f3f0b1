//go:build e2e && linux

package probes_test

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"storebench/internal/nats/testcluster"
	"storebench/internal/probes"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/sys/volume"
	"storebench/internal/testutil/natstest"
	"storebench/internal/testutil/workloadtest"
)

// slowLine is nats-server's warning about a readloop pause of 2.5 s.
const slowLine = "[1] 2025/01/01 00:00:00.000000 [WRN] 127.0.0.1:1 - rid:1 - Readloop processing time: 2.5s"

// injectFault makes env run an external nats-server. Servers whose store directory matches the
// grep pattern first log slowLine and run the shell command, in which $run is the real server.
func injectFault(t *testing.T, env *probes.Env, pattern, command string) {
	t.Helper()
	env.Raft.Program, env.Raft.Version = filepath.Join(t.TempDir(), "script"), "2.15.2"
	text := fmt.Sprintf("#!/bin/sh\nrun=%q\nif pwd -P | grep -q '%s'; then echo '%s' >&2; %s; fi\nexec $run \"$@\"\n", natstest.Program(t), pattern, slowLine, command)
	syscall.ForkLock.RLock() // a child that inherits the open script would cause ETXTBSY
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(env.Raft.Program, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
}

// repeatLine is a command for injectFault that logs line for as long as the server runs.
func repeatLine(line string) string {
	return fmt.Sprintf(`(while kill -0 $$ 2>/dev/null; do echo %q >&2; sleep 0.2; done) & exec $run "$@"`, line)
}

// A cluster that waits for the server on the volume yields an unfinished measurement.
func TestServerOnVolumeNeverStarts(t *testing.T) {
	t.Parallel()
	env := newEnv(t, t.TempDir(), time.Second)
	injectFault(t, env, "/server-0", "exec sleep 1000")
	p := newCluster(syncDefault)
	p.StartupTimeout = 15 * time.Second
	r := metric(t, run(t, p, env), metrics.ClusterStartup)
	if d := r.Latency; d.Unfinished != 1 || d.Count() != 0 {
		t.Errorf("got %+v, want one unfinished operation", d)
	}
	if want := "nats-server 0: [warning] "; len(r.System.Log) == 0 || !strings.HasPrefix(r.System.Log[0].Text, want) {
		t.Errorf("log %+v, want a line %q", r.System.Log, want)
	}
}

// A cluster that does not form in memory either is an error, not a measurement of the volume.
func TestNoServerStarts(t *testing.T) {
	t.Parallel()
	env := newEnv(t, t.TempDir(), time.Second)
	injectFault(t, env, ".", "exec sleep 1000")
	p := newCluster(syncDefault)
	p.StartupTimeout = 2 * time.Second
	_, err := p.Run(t.Context(), env)
	if _, ok := errors.AsType[*testcluster.FormationError](err); !ok || !strings.Contains(err.Error(), "Readloop") {
		t.Errorf("got %v, want a FormationError with the server's log", err)
	}
}

// A crash is attributed to the volume only if the server on the volume alone crashes.
func TestServerCrashes(t *testing.T) {
	t.Parallel()
	for pattern, wantVolume := range map[string]bool{"/server-0": true, "/server-1": false, ".": false} {
		t.Run(pattern, func(t *testing.T) {
			env := newEnv(t, t.TempDir(), time.Second)
			injectFault(t, env, pattern, "exit 2")
			measured, err := newCluster(syncDefault).Run(t.Context(), env)
			if _, ok := errors.AsType[*testcluster.ExitError](err); !ok || errors.Is(err, volume.ErrServerCrash) != wantVolume || !strings.Contains(err.Error(), "exit status 2") {
				t.Fatalf("got %v, want the exit status; ErrServerCrash: %v", err, wantVolume)
			}
			if hasMetric(measured, metrics.PublishAck) {
				t.Errorf("measured %v with a dead server", measured)
			}
		})
	}
}

// A signal to a server in mid-run is an error, and the latencies are discarded.
func TestServerSignaled(t *testing.T) {
	t.Parallel()
	for signal, want := range map[syscall.Signal]string{syscall.SIGKILL: "signal: killed", syscall.SIGSTOP: "a signal stopped a server"} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			env := newEnv(t, t.TempDir(), 3*time.Second)
			wait := start(t, newCluster(syncDefault), env)
			pids := serversUsing(env.Dir)
			if len(pids) != 1 {
				t.Fatalf("servers on the volume: %v, want one", pids)
			}
			if err := syscall.Kill(pids[0], signal); err != nil {
				t.Fatal(err)
			}
			measured, err := wait()
			if err == nil || !strings.Contains(err.Error(), want) || errors.Is(err, volume.ErrServerCrash) {
				t.Errorf("got %v, want %q and no ErrServerCrash", err, want)
			}
			if hasMetric(measured, metrics.PublishAck) {
				t.Errorf("measured %v, want no latencies", measured)
			}
		})
	}
}

// serversUsing returns the nats-server children that have a file open under dir. Read errors
// are ignored, because threads and processes may exit meanwhile.
func serversUsing(dir string) (pids []int) {
	lists, _ := filepath.Glob("/proc/self/task/*/children")
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			cmdline, _ := os.ReadFile("/proc/" + child + "/cmdline")
			if args := strings.Split(string(cmdline), "\x00"); len(args) < 2 || args[1] != testcluster.Command {
				continue
			}
			fds, _ := filepath.Glob("/proc/" + child + "/fd/*")
			inDir := func(fd string) bool {
				name, _ := os.Readlink(fd)
				return strings.HasPrefix(name, dir+"/")
			}
			if pid, err := strconv.Atoi(child); err == nil && slices.ContainsFunc(fds, inDir) {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

// A logged pause counts only if that server stores on the volume.
func TestLoggedPause(t *testing.T) {
	t.Parallel()
	for server, want := range map[string]bool{"/server-0": true, "/server-1": false} {
		t.Run(server, func(t *testing.T) {
			env := newEnv(t, t.TempDir(), 2*time.Second)
			injectFault(t, env, server, repeatLine(slowLine))
			p := newCluster(syncDefault)
			p.Workload.Streams[0].Rate = 100
			log := metric(t, run(t, p, env), metrics.PublishAck).System.Log
			if got := slices.ContainsFunc(log, func(line measure.LogLine) bool { return line.Seconds == 2.5 }); got != want {
				t.Errorf("log %+v, want the pause: %v", log, want)
			}
		})
	}
}

// A resource limit of the server's process is returned as the error, so that it does not count against the volume.
func TestServerResourceLimit(t *testing.T) {
	t.Parallel()
	env := newEnv(t, t.TempDir(), 500*time.Millisecond)
	injectFault(t, env, "/server-0", repeatLine("[1] 2025/01/01 00:00:00.000000 [ERR] RAFT [a - g] Critical write error: write 1.blk: file too large"))
	if _, err := newCluster(syncDefault).Run(t.Context(), env); !errors.Is(err, syscall.EFBIG) {
		t.Errorf("got %v, want EFBIG", err)
	}
}

// A server catches up from a snapshot, and ends up with every message.
func TestCatchup(t *testing.T) {
	t.Parallel()
	const streamSize = 8 << 20
	for ackPolicy, cipher := range map[string]string{workload.AckAll: workload.CipherChaCha, workload.AckNone: ""} {
		t.Run("ack "+ackPolicy, func(t *testing.T) {
			w := newWorkload(syncDefault, 100)
			w.Server.Cipher = cipher
			w.Streams[0].Consumers[0] = workload.ConsumerGroup{
				Count: 2, Config: workload.ConsumerConfig{AckPolicy: ackPolicy},
			}
			p := &probes.Catchup{Workload: w, DefaultStored: streamSize, StartupTimeout: startupTimeout}
			measured := run(t, p, newEnv(t, t.TempDir(), 200*time.Millisecond))
			if speed := metric(t, measured, metrics.CatchupSpeed); *speed.Value*speed.Elapsed < streamSize {
				t.Errorf("the server received %.0f bytes, want at least %d", *speed.Value*speed.Elapsed, streamSize)
			}
			current := metric(t, measured, metrics.CatchupTime).Latency
			if missing := *metric(t, measured, metrics.CatchupMissing).Value; current.Count() != 1 || missing != 0 {
				t.Errorf("missing = %v, current = %+v; want 0 and one finished catch-up", missing, current)
			}
			checkParts(t, measured)
		})
	}
}

// The streams of several groups catch up, including idle ones, a drained queue and a bucket.
func TestCatchupOfGroups(t *testing.T) {
	t.Parallel()
	p := &probes.Catchup{Workload: workloadtest.MixedGroups(), StartupTimeout: startupTimeout}
	measured := run(t, p, newEnv(t, t.TempDir(), time.Second))
	const archiveSize = 4 << 20
	if speed := metric(t, measured, metrics.CatchupSpeed); *speed.Value*speed.Elapsed < archiveSize {
		t.Errorf("the server wrote %.0f bytes, want at least %d", *speed.Value*speed.Elapsed, archiveSize)
	}
	if missing := *metric(t, measured, metrics.CatchupMissing).Value; missing != 0 {
		t.Errorf("%v messages are missing", missing)
	}
}

// The streams fit into the page cache many times over, but the catch-up is no faster than the volume.
func TestCatchupWaitsForVolume(t *testing.T) {
	t.Parallel()
	const (
		stored    = 40e6
		bandwidth = 4e6
		burst     = 1.15 // the simulated limit allows a short burst
	)
	volume := newVolume(t, "bandwidth 4MB/s on write")
	p := &probes.Catchup{Workload: newWorkload(syncDefault, 10), DefaultStored: stored, StartupTimeout: startupTimeout}
	speed := metric(t, run(t, p, newEnv(t, volume.Path(), time.Second)), metrics.CatchupSpeed)
	if *speed.Value > burst*bandwidth || *speed.Value*speed.Elapsed < stored {
		t.Errorf("%.0f B/s for %.1f s, want %.0f bytes at no more than %.0f B/s", *speed.Value, speed.Elapsed, stored, bandwidth)
	}
}

// checkParts checks that the parts of each server's peak memory add up.
func checkParts(t *testing.T, measured measure.Rounds) {
	t.Helper()
	peaks := measured.Readings(metrics.CatchupMemory)
	if len(peaks.Scopes()) != 3 {
		t.Errorf("peaks of %v, want three servers", peaks.Scopes())
	}
	for _, peak := range peaks {
		sum := 0.0
		for _, part := range peak.Parts {
			sum += part.Bytes
		}
		if math.Abs(sum-*peak.Value) > 1 {
			t.Errorf("%s: parts sum to %.0f bytes, want the peak of %.0f", peak.Scope, sum, *peak.Value)
		}
	}
}
