package engine

import (
	"slices"
	"strings"
	"testing"
	"time"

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

// dimensionValues parses NAME=VALUE,... into the argument of Wish.
func dimensionValues(text string) map[string]string {
	values := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(part, "=")
		values[name] = value
	}
	return values
}

// TestWish: limits that come from the workload grow with it, the others stay.
func TestWish(t *testing.T) {
	p := loaded(t, "raft")
	words, err := Wish(p, dimensionValues("rate=5000,size=2KiB,streams=20,groups=4000,consumers=100"))
	if err != nil || words != "rate 5,000, size 2 KiB, streams 20, consumers 100, groups 4,000" {
		t.Fatalf("%q, %v", words, err)
	}
	if w := p.Workload; w.Rate != 5000 || w.MessageSize != 2048 || w.Streams != 20 || w.Groups != 4000 || w.Consumers != 100 || w.Sync != "default" {
		t.Errorf("workload %+v", w)
	}
	var texts []string
	for _, l := range p.Limits {
		texts = append(texts, l.Text)
	}
	for _, want := range []string{"block-write{step=block-write-max} rate > 5000/s", "fsync.throughput value > 100MB/s", "term-vote.election max < 4s"} {
		if !strings.Contains(strings.Join(texts, "\n"), want) {
			t.Errorf("no limit %q in\n%s", want, strings.Join(texts, "\n"))
		}
	}
}

// TestWishedGroups: who asks for more streams or consumers asks for their Raft groups, and who asks
// for one replica asks for none but the meta group, and for half of the bytes.
func TestWishedGroups(t *testing.T) {
	for want, groups := range map[string]int{"streams=20": 64, "consumers=100": 105, "replicas=1": 1, "replicas=5": 48} {
		p := loaded(t, "quick")
		if _, err := Wish(p, dimensionValues(want)); err != nil || p.Workload.RaftGroups() != groups {
			t.Errorf("%s: %d Raft groups, %v, want %d", want, p.Workload.RaftGroups(), err, groups)
		}
	}
	p := loaded(t, "raft")
	if _, err := Wish(p, dimensionValues("replicas=1")); err != nil || !slices.ContainsFunc(p.Limits, func(l profiles.Limit) bool { return l.Text == "fsync.throughput value > 5MB/s" }) {
		t.Errorf("%v, no limit of 5 MB/s", err)
	}
}

// TestFlushes: messages of replicated streams share flushes from nats-server 2.15.0 on.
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
		set := workload(test.workload, test.version)
		if got := set["flushes"] + " " + set[publishersParameter]; got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}

func TestWishRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"streams=2000":          `--streams 2000: expected 1 to 64; for the Raft load of more, use --streams 64 --raft-groups 2044`,
		"streams=70,replicas=1": `--streams 70: expected 1 to 64`,
		"streams=20,groups=4":   `--raft-groups 4: expected at least 20`,
		"publishers=2":          `--publishers 2: expected at least 4`,
		"store=2GB":             `--stored 2GB: no fail threshold of profile quick depends on store`,
	} {
		if _, err := Wish(loaded(t, "quick"), dimensionValues(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// TestSearchPlan: a plan begins with the steps that a dimension matters to, as the profile has
// them, and refuses a dimension without any.
func TestSearchPlan(t *testing.T) {
	profile := loaded(t, "quick")
	o := Options{Profile: profile, Plan: true, Budget: time.Minute}
	p, err := planSearch(&o, profile.Limits)
	must(t, err)
	steps := map[string]string{}
	for _, d := range p.search.Dimensions {
		for _, point := range d.Points {
			steps[d.Name] = strings.TrimSpace(steps[d.Name] + " " + point.Step)
		}
	}
	for name, want := range map[string]string{"rate": "fsync-sequential block-write block-sync", "size": "fsync-sequential block-write block-sync", "streams": "block-write block-sync", "publishers": "block-write block-sync", "groups": "election-storm", "consumers": ""} {
		if steps[name] != want {
			t.Errorf("%s: steps %q, want %q", name, steps[name], want)
		}
	}
	larger, err := p.step(t, "block-write").at(p.search.Dimensions[0], 5660)
	if err != nil || larger.Title() != "block-write rate=5660" || larger.Parameters["rate"] != "5660" || !strings.Contains(larger.Asked, "5,660 messages/s") {
		t.Errorf("%+v, %v", larger, err)
	}
	for name, want := range map[string]string{
		"raft": "recovery after a kill: 4 streams, 3,900 KiB each, cipher chacha; " +
			"recovery after a kill cipher=none: 4 streams, 3,900 KiB each",
		"full": "recovery after a kill: 4 streams, 3,900 KiB each, cipher chacha; " +
			"recovery-killed cipher=none compression=none after a kill: 4 streams, 10 MiB each; " +
			"recovery-killed cipher=none compression=s2 after a kill: 4 streams, 10 MiB each, compression s2; " +
			"recovery-killed cipher=chacha compression=s2 after a kill: 4 streams, 10 MiB each, cipher chacha, compression s2",
	} {
		o := Options{Profile: loaded(t, name), Plan: true, Budget: time.Minute, CPUs: 2, Search: []string{"store"}}
		p, err := planSearch(&o, o.Profile.Limits)
		must(t, err)
		var got []string
		for _, s := range p.steps {
			asked := strings.NewReplacer("messages of 1 KiB, ", "", "43 consumers, state killed, page cache cold, ", "", ", 43 consumers, state killed, page cache cold", "").Replace(s.Asked)
			got = append(got, s.Title()+": "+asked)
		}
		if got := strings.Join(got, "; "); got != want {
			t.Errorf("%s: stores of\n%s\nwant\n%s", name, got, want)
		}
		if d := p.search.Dimensions[0]; d.Points[0].Value != 4*3900<<10 {
			t.Errorf("%s: the first store has %v bytes", name, d.Points[0].Value)
		}
	}
	o = Options{Profile: loaded(t, "raft"), Plan: true, Budget: time.Minute, CPUs: 2, Search: []string{"publishers"}}
	if p, err = planSearch(&o, o.Profile.Limits); err != nil {
		t.Fatal(err)
	}
	for _, s := range p.steps { // of a Raft group there are 64, and all others begin with as many
		if s.Parameters["concurrency"] != "64" || s.Probe == "fsync" {
			t.Errorf("%s: %s", s.Title(), s.Asked)
		}
	}
	more, err := p.step(t, "block-write publishers=64").at(p.search.Dimensions[0], 128)
	if err != nil || more.Title() != "block-write publishers=128" || !strings.Contains(more.Asked, "128 writers") {
		t.Errorf("%+v, %v", more, err)
	}
	if fewer, err := more.at(p.search.Dimensions[0], 2); err == nil || !strings.Contains(err.Error(), "but with 4") {
		t.Errorf("each of 4 streams has a publisher: %+v, %v", fewer, err)
	}
	o = Options{Profile: profile, Plan: true, Search: []string{"consumers"}}
	if _, err := planSearch(&o, profile.Limits); err == nil || !strings.Contains(err.Error(), "no fail threshold of profile quick depends on consumers") {
		t.Errorf("consumers: %v", err)
	}
}
