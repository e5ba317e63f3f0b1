//go:build e2e && linux

package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/natstest"
)

// TestRehearsal is not parallel: a rehearsal refuses a machine on which another test runs a nats-server.
func TestRehearsal(t *testing.T) {
	store := clitest.NewVolume(t)
	must(t, os.Chmod(store, 0o755))
	h := startRehearsalHosts(t, subdirs(t, store, "0", "1", "2"))
	path := filepath.Join(t.TempDir(), "run.json")

	t.Run("a port that is taken or blocked", func(t *testing.T) {
		conf := tempFile(t, "nats.conf", `jetstream {}, cluster { listen: "0.0.0.0:7222", routes: ["nats://secret:secret@198.18.0.99:7222"] }`)
		stop := startDaemon(t, h.in(0, "exec socat TCP-LISTEN:7222,bind=$1 /dev/null", h.address(0)))
		clitest.WaitFor(t, "socat", waitTimeout, func() bool { return len(h.listeners(t, 0)) == 2 })
		o := clitest.Finish(t, h.rehearse(t, path, "--sudo=nats", "--nats-config", conf))
		requireFailure(t, o, exitInconclusive, "nats-0:/mnt cannot listen on port 7222 of "+h.address(0)+" (address already in use)")
		stop()

		mustRun(t, h.in(1, `nft 'table inet test { chain in { type filter hook input priority 0; tcp dport 6222 drop; }; }'`))
		defer mustRun(t, h.in(1, "nft flush ruleset"))
		o = clitest.Finish(t, h.rehearse(t, path, "--sudo=nats"))
		const blocked = " cannot reach port 6222 of nats-1:/mnt at 198.18.0.11 (no answer)"
		requireFailure(t, o, exitInconclusive, "nats-0:/mnt"+blocked, "nats-2:/mnt"+blocked)
		h.requireNothingLeft(t)
	})

	t.Run("a live server", func(t *testing.T) {
		startDaemon(t, h.in(userNamespace, `exec "$1" --addr 127.0.0.1`, natstest.Program(t)))
		clitest.WaitFor(t, "nats-server", waitTimeout, func() bool {
			return strings.Contains(mustRun(t, h.in(userNamespace, "ss --listening --tcp --numeric")), ":4222")
		})
		o := clitest.Finish(t, h.rehearse(t, path, "--sudo=nats"))
		requireFailure(t, o, exitTool, "a nats-server runs on this host")
	})

	t.Run("a live server with another name", func(t *testing.T) {
		startDaemon(t, h.in(1, "exec socat TCP-LISTEN:4222,bind=$1 /dev/null", h.address(1)))
		clitest.WaitFor(t, "socat", waitTimeout, func() bool { return len(h.listeners(t, 1)) == 2 })
		o := clitest.Finish(t, h.rehearse(t, path, "--sudo=nats"))
		requireFailure(t, o, exitTool, "nats-1:/mnt", "a program listens on port 4222 of this host")
	})

	t.Run("all phases, with another nats-server and a slow link", func(t *testing.T) {
		h.slowDownLink(t, 2)
		cmd := h.rehearse(t, path, append(lightLoad, "--sudo=nats", "--cipher", "aes", "--nats-server", natstest.Program(t))...)
		var output bytes.Buffer
		cmd.Stdout, cmd.Stderr = &output, &output
		must(t, cmd.Start())
		h.awaitStreams(t)
		for i := range h.dirs {
			// The server that is killed has no listener for some time.
			want := []string{h.address(i) + ":22", h.address(i) + ":6222"}
			clitest.WaitFor(t, fmt.Sprint("only the listeners ", want), waitTimeout, func() bool { return slices.Equal(h.listeners(t, i), want) })
		}
		clitest.WaitFor(t, "the refusal of a client without a certificate", waitTimeout, func() bool {
			answer := mustRun(t, h.in(userNamespace, "timeout 5 openssl s_client -quiet -connect $1:6222 || :", h.address(0)))
			if strings.Contains(answer, "INFO") {
				t.Fatalf("a stranger is greeted with %q", answer)
			}
			return strings.Contains(answer, "certificate required")
		})
		_ = cmd.Wait() // so short a check has no verdict
		h.requireNothingLeft(t)

		r := clitest.ReadResult(t, path).Rehearsal
		if r == nil || r.Verification == nil || len(r.Phases) != 4 {
			t.Fatalf("the rehearsal did not run to its end: %+v\n%s", r, &output)
		}
		if v := r.Verification; v.Acked == 0 || !slices.Equal(v.Missing, []int64{0, 0, 0}) {
			t.Errorf("verification: %+v", v)
		}
		if kill := r.Phase(measure.KillPhase); kill.FailedOver == 0 || kill.Took == 0 {
			t.Errorf("no stream failed over: %+v", kill)
		}
		if copied := r.Phase(measure.ReplacePhase).Copied; copied < 40e6 {
			t.Errorf("the new server received only %d bytes", copied)
		}
		if r.Server == "" || len(r.Links) != 6 {
			t.Errorf("server %q, links %+v", r.Server, r.Links)
		}
		for _, link := range r.Links {
			isSlow := link.From == 2 || link.To == 2
			if isSlow && (link.RoundTrip < 2*slowLinkDelay.Seconds() || link.Throughput > 2*slowLinkRate) {
				t.Errorf("the slow link was measured as %+v", link)
			}
		}
		saved, err := os.ReadFile(path)
		must(t, err)
		if bytes.Contains(saved, []byte("-----BEGIN")) {
			t.Error("the result has a key or a certificate")
		}
	})

	t.Run("kill -9", func(t *testing.T) {
		cmd := h.rehearse(t, path, append(lightLoad, "--sudo", "--memory-limit", "1GiB")...)
		must(t, cmd.Start())
		h.awaitStreams(t)
		if len(rehearsalCgroups()) == 0 {
			t.Error("no cgroup limits the memory")
		}
		must(t, cmd.Process.Kill())
		_ = cmd.Wait()
		h.requireNothingLeft(t)
	})

	t.Run("Kubernetes pods, with consumers of old messages", func(t *testing.T) {
		cluster, saved := t.TempDir(), t.TempDir()
		must(t, os.Mkdir(filepath.Join(cluster, "jobs"), 0o755))
		for i, dir := range h.dirs {
			must(t, os.WriteFile(filepath.Join(cluster, fmt.Sprint("server-", i+1)), []byte(h.namespace(i)+"\n"+dir), 0o644))
		}
		o := clitest.Run(t, "k8s", "check", "--kubeconfig", cluster, "--image", testImage, "--storage-class", "gp3", "--servers", "3",
			"--rehearse", "--profile", "testdata/old-messages.yaml", "--dir", saved, "--", "--duration", "4s", "--memory-limit", "1GiB")
		files, _ := filepath.Glob(filepath.Join(saved, "*"))
		if len(files) != 1 {
			t.Fatalf("the results are %v\n%s%s", files, o.Stdout, o.Stderr)
		}
		r := clitest.ReadResult(t, files[0]).Rehearsal
		if r == nil || r.Verification == nil || len(r.Phases) != 4 || r.Links[0].Loopback {
			t.Fatalf("the rehearsal did not run to its end across the network: %+v\n%s", r, o.Stdout)
		}
		if v := r.Verification; !slices.Equal(v.Missing, []int64{0, 0, 0}) || v.Undelivered > 0 {
			t.Errorf("verification: %+v", v)
		}
		if slices.Contains(r.Gaps, measure.NoBacklog) || slices.Contains(r.Gaps, measure.NoOldReads) {
			t.Errorf("the consumers have lost their old messages: %v", r.Gaps)
		}
		for _, dir := range h.dirs {
			clitest.RequireEmpty(t, dir)
		}
	})

	t.Run("one volume with too little memory", func(t *testing.T) {
		o := clitest.Run(t, "check", h.dirs[0], "--rehearse", "-o", path, "--duration", "4s", "--replicas", "1",
			"--streams", "16", "--consumers", "0", "--rate", "32", "--size", "128KiB", "--stored", "400MB", "--memory-limit", "32MiB")
		clitest.RequireCode(t, o, exitFail)
		f := clitest.ReadResult(t, path).Finding(t, string(evaluate.RuleRehearsal))
		if f.Outcome.Status() != results.Fail || f.Reason != evaluate.KilledForMemory {
			t.Errorf("the finding is %s for %q\n%s", f.Outcome, f.Reason, o.Stdout)
		}
		h.requireNothingLeft(t)
	})

	// This comes last, because the sshd of that host keeps its session.
	t.Run("a lost host", func(t *testing.T) {
		cmd := h.rehearse(t, path, append(lightLoad, "--sudo=nats")...)
		var output bytes.Buffer
		cmd.Stdout, cmd.Stderr = &output, &output
		must(t, cmd.Start())
		h.awaitStreams(t)
		mustRun(t, h.in(userNamespace, "ip link set host1 down"))
		defer mustRun(t, h.in(userNamespace, "ip link set host1 up"))
		if code, _ := clitest.ExitCode(cmd.Wait()); code != exitInconclusive || !strings.Contains(output.String(), "nats-1:/mnt") {
			t.Errorf("exit code %d, want %d and the name of the host\n%s", code, exitInconclusive, &output)
		}
		// The host is still cut off, so it must have stopped on its own.
		clitest.WaitFor(t, "the end of its server", waitTimeout, func() bool { return len(h.listeners(t, 1)) == 1 })
		clitest.WaitFor(t, "the removal of its files", waitTimeout, func() bool {
			entries, err := os.ReadDir(h.dirs[1])
			return err == nil && len(entries) == 0
		})
	})
}
