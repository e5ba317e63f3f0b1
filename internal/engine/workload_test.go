package engine

import (
	"slices"
	"strings"
	"testing"

	"storebench/internal/engine/runner"
	"storebench/probes"
	"storebench/profiles"
)

func mustLoadProfile(t *testing.T, name string) *profiles.Profile {
	t.Helper()
	p, err := profiles.Load(name)
	must(t, err)
	p.Resolve()
	return p
}

// flagValues parses NAME=VALUE,... into the argument of ApplyWorkload.
func flagValues(text string) map[string]string {
	values := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(part, "=")
		values[name] = value
	}
	return values
}

// mustPlanCheck returns the job of a check with a profile, workload flags and server settings.
func mustPlanCheck(t *testing.T, profile, workload string, server ServerSettings) *job {
	t.Helper()
	p, err := profiles.Load(profile)
	must(t, err)
	req := &Request{Options: Options{Profile: p, CPUs: 2}}
	must(t, req.ApplyServer(server))
	must(t, req.ApplyCriteria(Criteria{Workload: flagValues(workload)}))
	j, err := Check{}.newJob(req)
	must(t, err)
	return j
}

func (j *job) step(t *testing.T, name string) *runner.Step {
	t.Helper()
	i := slices.IndexFunc(j.steps, func(s *runner.Step) bool { return s.Name == name })
	if i < 0 {
		t.Fatalf("no step %s", name)
	}
	return j.steps[i]
}

// A skipped step makes the verdict INCOMPLETE, so every kind of workload must be able to run them all.
func TestNoStepIsSkipped(t *testing.T) {
	kinds := []struct {
		name, workload string
		server         ServerSettings
	}{
		{name: "stream", workload: "kind=stream"},
		{name: "workqueue", workload: "kind=workqueue"},
		{name: "interest", workload: "kind=interest"},
		{name: "kv", workload: "kind=kv"},
		{name: "kv with watchers", workload: "kind=kv,streams=1,consumers=587,fanout=587,rate=10"},
		{name: "async R1", workload: "stream-config=persist_mode=async,replicas=1"},
		{name: "erase", workload: "erase-rate=10"},
		{name: "atomic batch", workload: "atomic-batch=10"},
		{name: "R1", workload: "replicas=1"},
		{name: "sync always", server: ServerSettings{Sync: "always"}},
		{name: "cipher", server: ServerSettings{Cipher: "aes"}},
		{name: "compression", server: ServerSettings{Compression: "s2"}},
	}
	for _, profile := range profiles.Names() {
		for _, kind := range kinds {
			t.Run(profile+"/"+kind.name, func(t *testing.T) {
				run := mustPlanCheck(t, profile, kind.workload, kind.server).result
				if len(run.Skipped) > 0 {
					t.Errorf("skipped %q; notes: %q", run.Skipped, run.Notes)
				}
			})
		}
	}
}

// The sizes are those of nats-server issues 3533, 3116 and 8612.
func TestLargeWorkloads(t *testing.T) {
	for _, profile := range profiles.Names() {
		for _, workload := range []string{"streams=33931,consumers=35443,stored=24GiB", "streams=3,consumers=4150,rate=200", "streams=2,rate=77000,stored=61GiB,kind=workqueue"} {
			mustPlanCheck(t, profile, workload, ServerSettings{})
		}
	}
	j := mustPlanCheck(t, "raft", "streams=33931,consumers=35443,replicas=1,stored=24GiB", ServerSettings{})
	if got := j.step(t, "workload").Instance.(*probes.Workload).Streams; got != 33931 {
		t.Errorf("the workload has %d streams, want all", got)
	}
	if got := j.step(t, "failover").Instance.(*probes.Failover).StoreSize; got != 24<<30 {
		t.Errorf("the crash recovery is for %v, want 24GiB", got)
	}
	p, err := probes.ForLoad("block-write", probeLoad(profiles.Workload{Streams: 33931, Rate: 77000, MessageSize: 1, Sync: "default", Cipher: "none", Compression: "none"}), nil)
	must(t, err)
	if p := p.(*probes.BlockWrite); p.Streams != 16 || p.Rate != 50_000 {
		t.Errorf("block-write has %d streams and %v msg/s, want them capped", p.Streams, p.Rate)
	}
}

func TestWorkloadParameters(t *testing.T) {
	for _, tt := range []struct {
		workload        string
		server          ServerSettings
		parameter, want string
	}{
		{"kind=workqueue", ServerSettings{}, "stream-retention", "workqueue"},
		{"kind=interest", ServerSettings{}, "stream-retention", "interest"},
		{"kind=kv", ServerSettings{}, "keys", "10000"},
		{"kind=kv", ServerSettings{}, "consumer-storage", "memory"},
		{"kind=kv,consumer-config=mem_storage=false", ServerSettings{}, "consumer-storage", "file"},
		{"kind=kv,stream-config=max_msgs_per_subject=5", ServerSettings{}, "stream-max-msgs-per-subject", "5"},
		{"keys=8000", ServerSettings{}, "stream-max-msgs-per-subject", "1"},
		{"keys=8000", ServerSettings{}, "consumer-storage", "file"},
		{"keys=8000,kind=stream", ServerSettings{}, "stream-max-msgs-per-subject", "0"},
		{"stream-config=num_replicas=1", ServerSettings{}, "replicas", "1"},
		{"stream-config=num_replicas=1,replicas=5", ServerSettings{}, "replicas", "5"},
		{"stream-config=persist_mode=async,replicas=1", ServerSettings{Sync: "always"}, "sync", "always"},
		{"erase-rate=170", ServerSettings{}, "erase-rate", "170"},
		{"", ServerSettings{Sync: "200ms"}, "sync", "default"},
		{"", ServerSettings{Sync: "200ms"}, "sync-interval", "200ms"},
		// Messages of replicated streams share fsyncs since nats-server 2.15.0.
		{"", ServerSettings{Sync: "always"}, "fsync-per-message", "no"},
		{"", ServerSettings{Sync: "always", Version: "2.14.10"}, "fsync-per-message", "yes"},
	} {
		req := &Request{Options: Options{Profile: mustLoadProfile(t, "quick"), CPUs: 2}}
		must(t, req.ApplyServer(tt.server))
		must(t, ApplyWorkload(&req.Profile.Workload, flagValues(tt.workload)))
		probe, err := probes.ForLoad("workload", probeLoad(req.Profile.Workload), nil)
		must(t, err)
		if got := parameterOf(probe, tt.parameter); got != tt.want {
			t.Errorf("%s, %+v: %s is %q, want %q", tt.workload, tt.server, tt.parameter, got, tt.want)
		}
	}
}

func TestApplyWorkloadErrors(t *testing.T) {
	for text, want := range map[string]string{
		"fanout=44":                        "at most the number of consumers, 43",
		"fanout=2,kind=workqueue":          "one consumer",
		"erase-rate=1001":                  "exceeds the message rate",
		"stream-config=storage=memory":     "--stream-config: storage",
		"stream-config=max_ages=1h":        "did you mean max_age?",
		"stream-config=persist_mode=async": "--replicas 1",
		"stream-config=persist_mode=async,replicas=1,atomic-batch=5": "atomic batches",
		"kind=workqueue,consumer-config=ack_policy=none":             "ack_policy explicit",
		"kind=interest,consumer-config=num_replicas=1":               "as many replicas",
		"consumer-config=num_replicas=5":                             "more replicas",
	} {
		if err := ApplyWorkload(&mustLoadProfile(t, "quick").Workload, flagValues(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestFixedSemaphore(t *testing.T) {
	for version, want := range map[string]bool{"": false, "2.12.4": true, "2.12.14": false} {
		if got := mustPlanCheck(t, "quick", "", ServerSettings{Version: version}).result.Semaphore.Fixed; got != want {
			t.Errorf("version %q: Fixed is %t, want %t", version, got, want)
		}
	}
}

// parameterOf returns the value of a probe's parameter, or "" if it has none of that name.
func parameterOf(p probes.Probe, name string) string {
	for _, parameter := range probes.Parameters(p) {
		if parameter.Name == name {
			return parameter.Value
		}
	}
	return ""
}
