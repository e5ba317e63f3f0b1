//go:build e2e && linux

package cluster

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results/cause"
	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/natstest"
	"storebench/internal/testutil/netcluster"
)

const password, userStream = "e2e-secret-password", "STOREBENCH-MINE-0"

// runningCluster is three stock servers in network namespaces, and a client of the account under test.
type runningCluster struct {
	*netcluster.IsolatedCluster
	js       jetstream.JetStream
	url      string // with the password
	maxStore int64
}

// startRunningCluster configures JetStream as the Helm chart does, with the given max_file_store. The users app and
// prod have an account each.
func startRunningCluster(t *testing.T, config netcluster.Config, maxStore int64) runningCluster {
	t.Helper()
	config.Program, config.Dir = natstest.Program(t), t.TempDir()
	config.JetStream = fmt.Sprintf("max_memory_store: 0, max_file_store: %d", maxStore)
	config.Server = fmt.Sprintf(`accounts {
		TEST { jetstream: enabled, users: [{user: app, password: %q}] }
		PROD { jetstream: enabled, users: [{user: prod, password: %[1]q}] }
	}`, password)
	c, err := netcluster.Start(t.Context(), config)
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	url := strings.Replace(c.URL(0), "://", "://app:"+password+"@", 1)
	return runningCluster{c, connect(t, url), url, maxStore}
}

func connect(t *testing.T, url string) jetstream.JetStream {
	t.Helper()
	nc, err := nats.Connect(url)
	must(t, err)
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc)
	must(t, err)
	return js
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// check returns the arguments of a check with a light workload.
func (c runningCluster) check(duration string, more ...string) []string {
	return append([]string{"check", c.url, "--duration", duration, "--rate", "100", "--streams", "3", "--consumers", "3"}, more...)
}

func (c runningCluster) streamNames(t *testing.T) (names []string) {
	t.Helper()
	list := c.js.StreamNames(t.Context())
	for name := range list.Name() {
		names = append(names, name)
	}
	must(t, list.Err())
	return names
}

// reached returns a function that reports whether a stream of a check has a consumer and more than the
// given number of messages.
func (c runningCluster) reached(ctx context.Context, messages uint64) func() bool {
	return func() (reached bool) {
		for info := range c.js.ListStreams(ctx).Info() {
			reached = reached || info.Config.Name != userStream && info.State.Consumers > 0 && info.State.Msgs > messages
		}
		return reached
	}
}

// The servers are far apart, which must neither look like slow storage nor hide it.
func TestRunningClusterVerdicts(t *testing.T) {
	c := startRunningCluster(t, netcluster.Config{RouteRTT: 60 * time.Millisecond}, 1024*mib)
	t.Run("healthy", func(t *testing.T) {
		o, doc := run(t, c.check("10s")...)
		clitest.RequireCode(t, o, 0)
		if problems := doc.Verdict.Problems(); len(problems) > 0 {
			t.Errorf("problems: %+v", problems)
		}
		count := func(m metrics.Metric) int64 { return doc.Rounds.Readings(m).Merged().Count() }
		if acks, deliveries := count(metrics.PublishAck), count(metrics.Delivery); acks != 1000 || deliveries == 0 {
			t.Errorf("%d acks and %d deliveries, want 1,000 and some", acks, deliveries)
		}
		for i := range netcluster.Size {
			for _, m := range []metrics.Metric{
				metrics.RoundTrip, metrics.ReplicatedWrite, metrics.FsyncDelay, metrics.LeaderAck,
			} {
				if len(doc.Rounds.Readings(m).Of(netcluster.Name(i))) == 0 {
					t.Errorf("no %s with %s as the leader", m, netcluster.Name(i))
				}
			}
		}
		if all := o.Stdout + o.Stderr + doc.Volume.Path; strings.Contains(all, password) {
			t.Errorf("the output contains the password:\n%s", all)
		}
	})
	t.Run("one slow volume", func(t *testing.T) {
		// The fault is far larger than any CPU contention, and begins once the leaders are in place.
		path := filepath.Join(t.TempDir(), "run.json")
		cmd := start(t, c.reached(t.Context(), 50), c.check("15s", "-o", path)...)
		must(t, c.SetFaults(1, "flush 200ms"))
		wait(cmd)
		problems := clitest.ReadResult(t, path).Verdict.Problems()
		if len(problems) == 0 || problems[0].Cause == nil {
			t.Fatalf("no problem with a cause: %+v", problems)
		}
		if found := problems[0].Cause; found.Name != cause.Device || !slices.Equal(found.Servers, []string{"nats-1"}) {
			t.Errorf("the cause is %+v, want the storage of nats-1", found)
		}
		must(t, c.SetFaults(1))
	})
	clitest.WaitFor(t, "the streams to be removed", hangTimeout, func() bool { return len(c.streamNames(t)) == 0 })
}

// groupsProfile has a busy R1 stream, an R3 work queue and a KV bucket. Its first group publishes more than
// the footprint allows, so that the limits of the streams matter.
const groupsProfile = `name: groups
extends: raft
workload:
  streams:
    - {name: events, rate: 400, size: 16KiB, replicas: 1, consumers: [{count: 2}]}
    - {name: jobs, count: 2, rate: 50, size: 1KiB, config: {retention: workqueue}, consumers: [{count: 2}]}
    - name: sessions
      rate: 20
      size: 256
      keys: 50
      config: {max_msgs_per_subject: 1}
      consumers: [{count: 2, fanout: 2, config: {ack_policy: none, mem_storage: true, num_replicas: 1}}]
`

// The stream groups of a profile run at once, each with its own settings, rate and rows, in one footprint.
func TestRunningClusterStreamGroups(t *testing.T) {
	const seconds, footprint = 10, 48 * mib
	c := startRunningCluster(t, netcluster.Config{}, 1024*mib)
	var o clitest.Execution
	var doc clitest.ResultFile
	type settings struct {
		Replicas   int
		Retention  jetstream.RetentionPolicy
		PerSubject int64
	}
	seen := map[string]settings{} // of the streams with consumers
	growth := c.growthDuring(t, func() {
		repeatDuring(time.Second, func() {
			o, doc = run(t, "check", c.url, "--profile", writeFile(t, "groups.yaml", groupsProfile),
				"--duration", fmt.Sprint(seconds), "--max-footprint", fmt.Sprint(footprint), "--verbose", "--histogram")
		}, func() {
			for info := range c.js.ListStreams(t.Context()).Info() {
				if info.State.Consumers > 0 {
					s := info.Config
					seen[s.Name] = settings{s.Replicas, s.Retention, max(0, s.MaxMsgsPerSubject)}
				}
			}
		})
	})
	clitest.RequireCode(t, o, 0)
	streams := map[settings]int{}
	for _, s := range seen {
		streams[s]++
	}
	if want := map[settings]int{
		{1, jetstream.LimitsPolicy, 0}: 1, {3, jetstream.WorkQueuePolicy, 0}: 2, {3, jetstream.LimitsPolicy, 1}: 1,
	}; !maps.Equal(streams, want) {
		t.Errorf("streams by settings = %+v, want %+v", streams, want)
	}
	for group, rate := range map[string]int64{"events": 400, "jobs": 50, "sessions": 20} {
		count := func(m metrics.Metric) int64 { return doc.Rounds.Readings(m).Of(group).Merged().Count() }
		if acks, read := count(metrics.PublishAck), count(metrics.Delivery); acks != rate*seconds || read == 0 {
			t.Errorf("%s: %d acks and %d deliveries, want %d and some", group, acks, read, rate*seconds)
		}
		for _, m := range []metrics.Metric{metrics.PublishAck, metrics.Delivery} {
			requireContains(t, o.Stdout, fmt.Sprintf("%s (%s)", m, group))
		}
	}
	t.Logf("a volume grew by %.1f MiB, with a footprint of %.1f MiB",
		float64(growth)/mib, float64(doc.Cluster.Footprint)/mib)
	// A busy machine deletes blocks late. Without limits, the first group alone would store 75 MiB.
	if doc.Cluster.Footprint > footprint || growth > footprint*5/4 {
		t.Errorf("the run exceeded its footprint of %d MiB", footprint/mib)
	}
	if left := c.streamNames(t); len(left) > 0 {
		t.Errorf("streams were left behind: %v", left)
	}
}

// However a check ends, the account ends up with only the user's stream, which has not changed.
func TestRunningClusterKeepsOtherStreams(t *testing.T) {
	c, ctx := startRunningCluster(t, netcluster.Config{}, 1024*mib), t.Context()
	var stream jetstream.Stream
	clitest.WaitFor(t, "a stream with three replicas", hangTimeout, func() bool {
		var err error // it resembles a stream of storebench
		stream, err = c.js.CreateStream(ctx, jetstream.StreamConfig{Name: userStream, Subjects: []string{"storebench.MINE.0.>"}, Replicas: 3})
		return err == nil
	})
	consumer, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "consumer-0"})
	must(t, err)
	_, err = c.js.Publish(ctx, "storebench.MINE.0.0", []byte("order"))
	must(t, err)
	state := func() []any {
		s, err := stream.Info(ctx)
		must(t, err)
		reader, err := consumer.Info(ctx)
		must(t, err)
		return []any{c.streamNames(t), s.Config, s.State, s.Cluster.Leader, reader.Config, reader.Delivered, reader.Cluster.Leader}
	}
	before := state()
	requireUnchanged := func(after string) {
		t.Helper()
		if now := state(); !reflect.DeepEqual(now, before) {
			t.Fatalf("after %s:\n%+v\nwas:\n%+v", after, now, before)
		}
	}

	clitest.RequireCode(t, clitest.Run(t, c.check("10s")...), 2)
	requireUnchanged("a refusal")
	run(t, c.check("10s", "--allow-live")...)
	requireUnchanged("a check")

	loaded := c.reached(ctx, 0)
	cmd := start(t, loaded, c.check("10m", "--allow-live")...)
	must(t, cmd.Process.Signal(syscall.SIGINT))
	if code := wait(cmd); code != 130 {
		t.Errorf("exit code %d after SIGINT, want 130", code)
	}
	requireUnchanged("SIGINT")

	cmd = start(t, loaded, c.check("10m", "--allow-live")...)
	must(t, cmd.Process.Kill())
	wait(cmd)
	for info := range c.js.ListStreams(ctx).Info() {
		if own := info.Config.Name != userStream; own && (info.Config.MaxAge <= 0 || info.Config.MaxBytes <= 0) {
			t.Errorf("%s has no age or byte limit", info.Config.Name)
		}
	}
	clitest.RequireCode(t, clitest.Run(t, "clean", c.url), 0)
	requireUnchanged("SIGKILL and clean")
}
