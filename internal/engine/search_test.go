package engine

import (
	"strings"
	"testing"
	"time"
)

// A search starts with the steps that depend on each dimension, and rejects a dimension without any.
func TestSearchPlan(t *testing.T) {
	profile := loaded(t, "quick")
	o := Options{Profile: profile, Budget: time.Minute}
	p, search, err := Search{}.plan(o, profile.Thresholds)
	must(t, err)
	steps := map[string]string{}
	for _, d := range search.Dimensions {
		for _, point := range d.Points {
			steps[d.Name] = strings.TrimSpace(steps[d.Name] + " " + point.Step)
		}
	}
	for name, want := range map[string]string{"rate": "fsync-sequential block-write block-sync", "size": "fsync-sequential block-write block-sync", "streams": "block-write block-sync", "publishers": "block-write block-sync", "groups": "election-storm", "consumers": ""} {
		if steps[name] != want {
			t.Errorf("%s: steps %q, want %q", name, steps[name], want)
		}
	}
	larger, err := withValue(p.step(t, "block-write"), search.Dimensions[0], 5660)
	if err != nil || larger.Title() != "block-write rate=5660" || larger.Parameters["rate"] != "5660" || !strings.Contains(larger.Load, "5,660 messages/s") {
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
		o := Options{Profile: loaded(t, name), Budget: time.Minute, CPUs: 2}
		p, search, err := Search{[]string{"store"}}.plan(o, o.Profile.Thresholds)
		must(t, err)
		var got []string
		for _, s := range p.steps {
			asked := strings.NewReplacer("messages of 1 KiB, ", "", "43 consumers, state killed, page cache cold, ", "", ", 43 consumers, state killed, page cache cold", "").Replace(s.Load)
			got = append(got, s.Title()+": "+asked)
		}
		if got := strings.Join(got, "; "); got != want {
			t.Errorf("%s: stores of\n%s\nwant\n%s", name, got, want)
		}
		if d := search.Dimensions[0]; d.Points[0].Value != 4*3900<<10 {
			t.Errorf("%s: the first store has %v bytes", name, d.Points[0].Value)
		}
	}
	o = Options{Profile: loaded(t, "raft"), Budget: time.Minute, CPUs: 2}
	if p, search, err = (Search{[]string{"publishers"}}).plan(o, o.Profile.Thresholds); err != nil {
		t.Fatal(err)
	}
	for _, s := range p.steps { // of a Raft group there are 64, and all others begin with as many
		if s.Parameters["concurrency"] != "64" || s.Probe == "fsync" {
			t.Errorf("%s: %s", s.Title(), s.Load)
		}
	}
	more, err := withValue(p.step(t, "block-write publishers=64"), search.Dimensions[0], 128)
	if err != nil || more.Title() != "block-write publishers=128" || !strings.Contains(more.Load, "128 writers") {
		t.Errorf("%+v, %v", more, err)
	}
	if fewer, err := withValue(more, search.Dimensions[0], 2); err == nil || !strings.Contains(err.Error(), "but with 4") {
		t.Errorf("each of 4 streams has a publisher: %+v, %v", fewer, err)
	}
	o = Options{Profile: profile}
	if _, _, err := (Search{[]string{"consumers"}}).plan(o, profile.Thresholds); err == nil || !strings.Contains(err.Error(), "no fail threshold of profile quick depends on consumers") {
		t.Errorf("consumers: %v", err)
	}
}
