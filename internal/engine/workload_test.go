package engine

import (
	"slices"
	"strings"
	"testing"

	"storebench/profiles"
)

func loaded(t *testing.T, name string) *profiles.Profile {
	t.Helper()
	p, err := profiles.Load(name)
	if name == "plan" {
		p, err = profiles.ForPlan()
	}
	must(t, err)
	p.Resolve(false)
	return p
}

// dimensionValues parses NAME=VALUE,... into the argument of ApplyWorkload.
func dimensionValues(text string) map[string]string {
	values := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(part, "=")
		values[name] = value
	}
	return values
}

// Only the thresholds that derive from the workload scale with it.
func TestApplyWorkload(t *testing.T) {
	p := loaded(t, "raft")
	words, err := ApplyWorkload(p, dimensionValues("rate=5000,size=2KiB,streams=20,groups=4000,consumers=100"))
	if err != nil || words != "rate 5,000, size 2 KiB, streams 20, consumers 100, groups 4,000" {
		t.Fatalf("%q, %v", words, err)
	}
	if w := p.Workload; w.Rate != 5000 || w.MessageSize != 2048 || w.Streams != 20 || w.Groups != 4000 || w.Consumers != 100 || w.Sync != "default" {
		t.Errorf("workload %+v", w)
	}
	var texts []string
	for _, l := range p.Thresholds {
		texts = append(texts, l.Text)
	}
	for _, want := range []string{"block-write{step=block-write-max} rate > 5000/s", "fsync.throughput value > 100MB/s", "term-vote.election max < 4s"} {
		if !strings.Contains(strings.Join(texts, "\n"), want) {
			t.Errorf("no limit %q in\n%s", want, strings.Join(texts, "\n"))
		}
	}
}

// More streams or consumers add Raft groups. One replica leaves only the meta group, and halves the bytes.
func TestWorkloadGroups(t *testing.T) {
	for want, groups := range map[string]int{"streams=20": 64, "consumers=100": 105, "replicas=1": 1, "replicas=5": 48} {
		p := loaded(t, "quick")
		if _, err := ApplyWorkload(p, dimensionValues(want)); err != nil || p.Workload.RaftGroups() != groups {
			t.Errorf("%s: %d Raft groups, %v, want %d", want, p.Workload.RaftGroups(), err, groups)
		}
	}
	p := loaded(t, "raft")
	if _, err := ApplyWorkload(p, dimensionValues("replicas=1")); err != nil || !slices.ContainsFunc(p.Thresholds, func(l profiles.Threshold) bool { return l.Text == "fsync.throughput value > 5MB/s" }) {
		t.Errorf("%v, no limit of 5 MB/s", err)
	}
}

// Messages of replicated streams share fsyncs since nats-server 2.15.0.
func TestFlushes(t *testing.T) {
	always := profiles.Workload{Sync: "always", Replicas: 3}
	single, byDefault := always, always
	single.Replicas, byDefault.Sync = 1, "default"
	for _, test := range []struct {
		name     string
		workload profiles.Workload
		version  string
		want     string
	}{
		{"replicated", always, "", "shared 64"},
		{"2.15.0", always, "2.15.0", "shared 64"},
		{"before", always, "2.14.10", "own "},
		{"one replica", single, "", "own "},
		{"not synced", byDefault, "", "own "},
	} {
		set := workloadParameters(test.workload, test.version)
		if got := set["flushes"] + " " + set[publishersParameter]; got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}

func TestApplyWorkloadErrors(t *testing.T) {
	for text, want := range map[string]string{
		"streams=2000":          `--streams 2000: expected 1 to 64; for the Raft load of more, use --streams 64 --raft-groups 2044`,
		"streams=70,replicas=1": `--streams 70: expected 1 to 64`,
		"streams=20,groups=4":   `--raft-groups 4: expected at least 20`,
		"publishers=2":          `--publishers 2: expected at least 4`,
		"store=2GB":             `--stored 2GB: no fail threshold of profile quick depends on store`,
	} {
		if _, err := ApplyWorkload(loaded(t, "quick"), dimensionValues(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}
