//go:build e2e && linux

package cli

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/faultfs"
	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/natstest"
	"storebench/internal/testutil/volumetest"
)

// verdictLine matches the first line of the answer of a check.
var verdictLine = regexp.MustCompile(`(?m)^(PASS|WARN|FAIL|INCONCLUSIVE) `)

// TestQuickStart runs the README's first command on a loop device, with a shorter duration.
func TestQuickStart(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile(filepath.Join(repositoryRoot, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	words := strings.Fields(string(regexp.MustCompile(`(?m)^go run .*`).Find(readme)))
	if len(words) == 0 {
		t.Fatal("the README has no go run command")
	}
	dir := volumetest.Block(t, faultfs.BlockConfig{Size: 3 << 30}).Path()
	cmd := clitest.Command(t, words[0], append(words[1:len(words)-1], dir, "--duration", "30s")...)
	cmd.Dir = repositoryRoot
	o := clitest.Finish(t, cmd)
	// go run exits with 1 for every failure and prints the program's exit code.
	hasVerdictCode := o.Code == exitPass || regexp.MustCompile(`(?m)^exit status [34]$`).MatchString(o.Stderr)
	if !hasVerdictCode || !verdictLine.MatchString(o.Stdout) {
		t.Errorf("no verdict:\n%s%s", o.Stdout, o.Stderr)
	}
	clitest.RequireEmpty(t, dir)
}

// TestPlanGrowingQueue: with a 20 ms fsync one stream stores at most 50 msg/s. At 80 msg/s no
// message of a short round exceeds the latency threshold, but the plan must not pass.
func TestPlanGrowingQueue(t *testing.T) {
	t.Parallel()
	dir := volumetest.File(t, faultfs.FileConfig{Faults: volumetest.Faults(t, "flush 20ms")}).Path()
	profile := tempFile(t, "workload.yaml", "name: workload\nextends: raft\nsteps: [workload]\n")
	doc := filepath.Join(t.TempDir(), "plan.json")
	o := clitest.Run(t, "plan", dir, "--profile", profile, "--duration", "15s", "-o", "text", "-o", "json="+doc,
		"--sync", "always", "--rate", "80", "--streams", "1", "--replicas", "1", "--consumers", "0")
	if o.Code != exitFail && o.Code != exitInconclusive {
		t.Fatalf("exit code %d\n%s%s", o.Code, o.Stdout, o.Stderr)
	}
	if f := clitest.ReadResult(t, doc).Finding(t, "backlog"); f.Value == nil || !f.IsProblem() {
		t.Errorf("backlog is %s, want a measured miss\n%s%s", f.Outcome, o.Stdout, o.Stderr)
	}
	clitest.RequireEmpty(t, dir)
}

const capacityProfile = `name: capacity
description: the least that a verdict needs, with only the IOPS as a limit
workload:
  streams: [{count: 1, rate: 1000, size: 1KiB, replicas: 1, consumers: [{count: 40}]}]
duration: 24s
steps: [canary, fsync, write-iops, throughput, workload, failover]
thresholds:
  - {fail: iops_share < 100%, why: publishers time out}
  - {fail: throughput_share < 1000%, why: publishers time out}
  - {fail: writeback_wait < 1h}
  - {fail: backlog < 1h}
  - {fail: io_stall.max < 1h}
  - {fail: block_write.max < 1h}
  - {fail: write_full_state_sync.max < 1h}
`

// TestPlanOnThrottledVolume: 40 consumers write their state about 400 times per second, on a
// volume with 200 IOPS. A busy machine can only lower the capacity.
func TestPlanOnThrottledVolume(t *testing.T) {
	t.Parallel()
	dir := volumetest.Block(t, faultfs.BlockConfig{Size: 1 << 30, Faults: volumetest.Faults(t, "iops 200")}).Path()
	doc := filepath.Join(t.TempDir(), "plan.json")
	o := clitest.Run(t, "plan", dir, "--profile", tempFile(t, "capacity.yaml", capacityProfile), "-o", "text", "-o", "json="+doc)
	clitest.RequireCode(t, o, exitFail)
	result := clitest.ReadResult(t, doc)
	if f := result.Finding(t, "iops_share"); f.Value == nil || *f.Value < 1.5 {
		t.Errorf("%+v, want an IOPS utilization above 150%%\n%s%s", f, o.Stdout, o.Stderr)
	}
	namesIOPS := strings.Contains(unwrap(o.Stdout), "IOPS, and the volume has")
	if c := result.Capacity; c.Recommended == nil || c.Recommended.Consumers != 40 || c.Recommended.Rate > 200 || !namesIOPS {
		t.Errorf("capacity = %+v, want all consumers at a far lower rate, limited by write IOPS\n%s%s", c, o.Stdout, o.Stderr)
	}
	clitest.RequireEmpty(t, dir)
}

const soakProfile = `name: short-soak
description: small durable writes in short rounds
workload:
  streams: [{count: 1, rate: 50, size: 1KiB}]
duration: 1m
soak: true
steps: [fsync]
thresholds:
  - {fail: fsync.max < 10s, why: every write waits}
`

// TestSoakInterrupted: an interrupted soak evaluates the rounds that it completed.
func TestSoakInterrupted(t *testing.T) {
	t.Parallel()
	dir, doc := clitest.NewVolume(t), filepath.Join(t.TempDir(), "run.json")
	cmd := clitest.Command(t, "storebench", "check", dir, "--profile", tempFile(t, "soak.yaml", soakProfile), "-o", "json="+doc)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	clitest.WaitFor(t, "the third round", waitTimeout, func() bool {
		rounds, _ := filepath.Glob(filepath.Join(dir, "storebench-*", "round-*[3-9]"))
		return len(rounds) > 0
	})
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	waitErr := cmd.Wait()
	if cmd.ProcessState.ExitCode() != exitInterrupted {
		t.Errorf("%v, want exit code %d", waitErr, exitInterrupted)
	}
	if f := clitest.ReadResult(t, doc).Finding(t, "fsync.max"); f.Value == nil {
		t.Errorf("not evaluated: %+v", f)
	}
	clitest.RequireEmpty(t, dir)
}

// TestLocalServer runs alongside a real nats-server process. It is not parallel, because check
// finds every server on the machine.
func TestLocalServer(t *testing.T) {
	volume := clitest.NewVolume(t)
	store, dir := filepath.Join(volume, "deep", "below", "the", "mount"), filepath.Join(volume, "other")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	client, monitor := freeAddress(t), freeAddress(t)
	config := fmt.Sprintf("listen: %q\nhttp: %q\njetstream { store_dir: %q, max_file_store: 1GB, sync_interval: always }\n", client, monitor, store)
	cmd := exec.Command(natstest.Program(t), "-c", tempFile(t, "nats.conf", config))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	nc, err := nats.Connect(client, nats.RetryOnFailedConnect(true), nats.ReconnectWait(50*time.Millisecond), nats.MaxReconnects(-1))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	clitest.WaitFor(t, "a stream", waitTimeout, func() bool {
		_, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S"})
		return err == nil
	})
	if _, err := js.Publish(t.Context(), "S", make([]byte, 500)); err != nil {
		t.Fatal(err)
	}

	// check refuses the volume: the store is too deep for the directory search, but it is open.
	o := clitest.Run(t, "check", dir, "--workload-from", monitor, "--rate", "77", "--size", "500", "--cipher", "none")
	clitest.RequireCode(t, o, exitTool)
	want := []string{"1 stream in 1 group, 0 consumers", "the default of " + server.VERSION, "has it open"}
	if slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(o.Stderr, text) }) {
		t.Errorf("want %q in:\n%s", want, o.Stderr)
	}
	clitest.RequireEmpty(t, dir)

	o = clitest.Run(t, "check", dir, "--allow-live", "--profile", shortProfile)
	if o.Code == exitTool || o.Code == exitUsage || !strings.Contains(o.Stderr, "live JetStream data") {
		t.Errorf("--allow-live: exit code %d\n%s%s", o.Code, o.Stdout, o.Stderr)
	}
	clitest.RequireEmpty(t, dir)
}

// freeAddress returns a local address that was unused a moment ago.
func freeAddress(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}
