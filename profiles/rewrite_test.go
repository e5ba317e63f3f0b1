package profiles

import (
	"strings"
	"testing"

	"storebench/internal/measure"
)

// TestRewrite: of a profile's text only the lines change that say something else, in every built-in one and in
// whatever form a file has.
func TestRewrite(t *testing.T) {
	sources := map[string]Source{}
	for _, name := range Names() {
		source, err := Read(name)
		if err != nil {
			t.Fatal(err)
		}
		sources[name] = source
	}
	for name, source := range sources {
		t.Run(name, func(t *testing.T) {
			p, err := source.Parse()
			if err != nil {
				t.Fatal(err)
			}
			same, err := source.Rewrite(p)
			if err != nil || string(same) != string(source.Text) {
				t.Errorf("nothing was changed, and the text was: %v", err)
			}
			p.Name, p.Version, p.Description = "mine", 7, "Ours: what we run."
			p.Workload.Rate, p.Workload.MessageSize, p.Workload.Groups, p.Workload.Sync = 12_345, measure.Size(700), 321, "always"
			p.Limits[0].Bound *= 2
			p.Limits[0].Text = p.Limits[0].String()
			changed, err := source.Rewrite(p)
			if err != nil {
				t.Fatal(err)
			}
			if lines := differing(string(source.Text), string(changed)); lines > 24 { // 8 values, of which the description has several lines
				t.Errorf("%d lines are others:\n%s", lines, changed)
			}
			again, err := Parse("mine.yaml", changed)
			if err != nil {
				t.Fatal(err)
			}
			if again.Workload != p.Workload || again.ID() != "mine/7" || again.Description != p.Description || again.Limits[0].Text != p.Limits[0].Text {
				t.Errorf("%+v", again)
			}
		})
	}
}

// differing is how many lines stand in one text alone.
func differing(a, b string) (n int) {
	count := map[string]int{}
	for line := range strings.Lines(a) {
		count[line]++
	}
	for line := range strings.Lines(b) {
		count[line]--
	}
	for _, x := range count {
		n += max(x, -x)
	}
	return n
}

// FuzzRewrite: whatever a profile looks like, what is written in its place asks what was meant.
func FuzzRewrite(f *testing.F) {
	for _, text := range []string{
		"{name: a, budget: 9s, rounds: 1, workload: {messages-per-second: &n 5, message-size: 1B, streams: *n, consumers: 0, sync: default, cipher: none, compression: none, io-semaphore: 0}, steps: [{name: ü, probe: b, duration: 1s}]}",
		"name: 'a'\nbudget: 9s\nrounds: 1\nworkload: # ours\n  messages-per-second: 5 # a second\n  message-size: \"1B\"\n  streams: 1\n  consumers: 0\n  sync: default\n  cipher: none\n  compression: none\n  io-semaphore: 0\nsteps:\n- {name: b, probe: b, duration: 1s}\n",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		source := Source{"x.yaml", text}
		p, err := source.Parse()
		if err != nil {
			return
		}
		p.Name, p.Workload.Rate, p.Workload.Streams, p.Workload.Groups = "mine", 77, 9, 99
		for i := range p.Limits {
			p.Limits[i].Bound *= 2
			p.Limits[i].Text = p.Limits[i].String()
		}
		changed, err := source.Rewrite(p)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := Parse("x.yaml", changed); err != nil || again.asks() != p.asks() || again.Name != p.Name {
			t.Errorf("%+v, %v\n%s", again, err, changed)
		}
	})
}
