package compare_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/compare"
	"storebench/results/measure"
)

// sides are recorded runs as if two volumes had been measured one after the other, and then
// at once: alone are sound volumes, together those of the given names.
func sides(t *testing.T, concurrent ...string) (alone, overlapping []*results.Run) {
	t.Helper()
	start := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	location := func(sources []compare.Source, apart time.Duration) (runs []*results.Run) {
		for i, s := range sources {
			s.Run.Labels = map[string]string{"node": []string{"a", "b"}[i%2]}
			s.Run.Started = start.Add(time.Duration(i) * apart)
			s.Run.Ended = s.Run.Started.Add(time.Minute)
			runs = append(runs, s.Run)
		}
		return runs
	}
	sound := recorded(t, "healthy ext4", "healthy xfs")
	slow := recorded(t, concurrent...)
	if len(slow) < 4 {
		slow, sound = sound[4:], sound[:4]
	}
	return location(sound[:4], time.Hour), location(slow[:4], time.Second)
}

// steal lets hypervisors take this share of the CPUs for some seconds of each round.
func steal(runs []*results.Run, share, during float64) {
	for _, run := range runs {
		for _, m := range run.Measurements() {
			for i := range m.Rounds {
				r := &m.Rounds[i]
				w := &measure.Withheld{Start: r.Start, Width: .1, Seen: []string{"steal"}}
				for index := 0; float64(index)*w.Width < during; index++ {
					w.Slices = append(w.Slices, measure.WithheldSlice{Index: index, Steal: share * w.Width})
				}
				r.Context = measure.Context{Withheld: w}
			}
		}
	}
}

// TestInterference tells volumes that are slower at once from those that are not, by the time
// in which their machines had their CPUs.
func TestInterference(t *testing.T) {
	t.Parallel()
	slower := []string{"directory sync does nothing", "flush 15 ms"}
	const shared = "these volumes share a bottleneck: at once each is slower than alone: a, b"
	const whole = 60 // longer than any round
	for _, test := range []struct {
		name           string
		concurrent     []string
		stolen, during float64
		of             int // the first runs at once
		want           string
	}{
		{"a shared backend", slower, 0, 0, 4, shared},
		{"volumes of their own", nil, 0, 0, 4, "no interference seen at this load"},
		{"a little is stolen", slower, .04, whole, 4, shared},
		{"much is stolen for a moment", slower, .5, .1, 4, shared},
		{"much is stolen all the time", nil, .5, whole, 4,
			"undecided: too few rounds of a, b, or too different ones, without the moments in which a machine withheld its CPUs: run each again"},
		{"much is stolen from half of the runs", slower, .5, whole, 2,
			"undecided: too few rounds of b, or too different ones, without the moments in which a machine withheld its CPUs: run each again"},
	} {
		alone, concurrent := sides(t, test.concurrent...)
		steal(alone, 0, 0)
		steal(concurrent, 0, 0)
		steal(concurrent[:test.of], test.stolen, test.during)
		c, err := compare.Interference(results.Tool{}, alone, concurrent, []string{"class", "node"})
		if err != nil {
			t.Fatalf("%s: %v", test.name, err)
		}
		for _, x := range c.Changes {
			if x.Low != nil && (x.High == nil || *x.Low > *x.High) {
				t.Errorf("%s: %s %s: the interval is upside down", test.name, x.Step, x.Metric)
			}
		}
		if c.Conclusion != test.want {
			t.Errorf("%s: %s, of %+v", test.name, c.Conclusion, c.Changes)
		}
	}
}

func TestInterferenceRefuses(t *testing.T) {
	alone, concurrent := sides(t)
	for name, sides := range map[string][2][]*results.Run{
		"never overlapped with one of another volume": {alone, alone},
		"was not alone":               {concurrent, concurrent},
		"it takes two":                {alone, concurrent[:1]},
		"there is no run of b alone":  {alone[:1], concurrent},
		"given twice on the together": {alone, slices.Concat(concurrent, concurrent)},
	} {
		_, err := compare.Interference(results.Tool{}, sides[0], sides[1], []string{"node"})
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestInterferenceWithoutLabels: where runs have no labels their paths tell the volumes apart.
func TestInterferenceWithoutLabels(t *testing.T) {
	alone, concurrent := sides(t)
	for _, run := range slices.Concat(alone, concurrent) {
		run.Volume.Path, run.Volume.FileSystem = "/mnt/"+run.Labels["node"], "ext4"
		run.Host, run.Labels = results.Host{}, nil
	}
	c, err := compare.Interference(results.Tool{}, alone, concurrent, []string{"class", "node"})
	if err != nil {
		t.Fatal(err)
	}
	if step := c.Changes[0].Step; !strings.HasPrefix(step, "/mnt/") {
		t.Errorf("a figure is of %q", step)
	}
	if !slices.ContainsFunc(c.Warnings, func(w string) bool { return strings.Contains(w, "8 runs without the labels class, node") }) {
		t.Errorf("warnings %q", c.Warnings)
	}
}
