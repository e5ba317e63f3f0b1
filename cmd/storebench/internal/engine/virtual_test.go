package engine

import (
	"context"
	"flag"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/measure"
	"storebench/internal/virtual"
	"storebench/internal/volume"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
)

var (
	virtualRuns = flag.Int("virtual-runs", 0, "volumes in virtual time, for each profile; 0 for those of CI")
	virtualSeed = flag.Uint64("virtual-seed", 1, "seed of the first of them")
	virtualStep = flag.Uint64("virtual-step", 1, "from one seed to the next: rules are tuned on even seeds and held against odd ones")
	virtualOnly = flag.String("virtual-profile", "", "the profile to run on them; empty for all that can")
	virtualTold = flag.Int("virtual-told", 20, "how many answers are told")
	virtualTell = flag.String("virtual-tell", "", "which, as a regular expression such as undecided|false; empty for the wrong ones")
)

// virtualProfile is a built-in profile that can run in virtual time, but for some steps: real servers cannot,
// and with sync always a periodic sync finds nothing to do, and a consumer's state takes commits.
type virtualProfile struct {
	name        string // as in profiles.Names, or syncAlways
	skip        []string
	short, runs int // volumes, with all other tests and in a run of these alone, as in CI
	// wrong is how many of these are known to be answered wrongly where the truth is over 1.2 times from
	// another verdict. It may only get less.
	wrong int
}

// syncAlways stands for the profile raft with --sync always --rate 200.
const syncAlways = "raft-sync-always"

// load returns the profile as the flags of check would leave it.
func (p virtualProfile) load(t *testing.T) *profiles.Profile {
	t.Helper()
	if p.name != syncAlways {
		return loaded(t, p.name)
	}
	profile, err := profiles.Load("raft")
	if err != nil {
		t.Fatal(err)
	}
	profile.Workload.Sync = "always"
	profile.Resolve(false)
	if _, err := Wish(profile, map[string]string{"rate": "200"}); err != nil {
		t.Fatal(err)
	}
	return profile
}

// The wrong ones are those of 22 December 2026.
var virtualProfiles = []virtualProfile{
	{"quick", nil, 10, 240, 6},
	{syncAlways, []string{"block-sync", "consumer-state", "full-state", "raft-*"}, 1, 25, 1},
	{"raft", []string{"raft-*"}, 1, 25, 1},
}

// soon is the time of a run of quick in seconds, in which most of the troubles can be seen that are drawn.
const soon = 14

// virtualRun runs a profile on a virtual volume.
func virtualRun(t *testing.T, p virtualProfile, seed uint64, v *virtual.Volume, m *virtual.Machine) (run *results.Run, planned *plan) {
	t.Helper()
	return virtualRunAgainst(t, nil, p, seed, v, m)
}

// virtualRunAgainst is virtualRun with a baseline.
func virtualRunAgainst(t *testing.T, baseline *results.Baseline, p virtualProfile, seed uint64, v *virtual.Volume, m *virtual.Machine) (run *results.Run, planned *plan) {
	t.Helper()
	profile := p.load(t)
	synctest.Test(t, func(t *testing.T) {
		req := Request{Options: Options{Profile: profile, Skip: p.skip, CPUs: 2, FailFast: true, Baseline: baseline}, Seed: seed}
		plan, full, err := req.prepare()
		if err != nil {
			t.Fatal(err)
		}
		e := newEngine(req, plan, full)
		e.run.Volume = volume.Facts{FileSystem: "ext4", Device: volume.Device{Name: "virtual"}}
		x := &simulation{engine: e, disk: &virtual.Disk{Volume: v, Machine: m}, began: time.Now()}
		e.perform = x.perform
		e.check(context.Background())
		e.compare()
		run, planned = e.end(), plan
		time.Sleep(time.Hour) // until what was left behind has ended
	})
	return run, planned
}

// alone says whether -run names these tests. They only compute, so CI runs them beside those that wait.
func alone() bool { return strings.Contains(flag.Lookup("test.run").Value.String(), "Virtual") }

// TestVirtualVolumes holds verdicts against the truth of volumes and machines that are drawn by seed
// (internal/virtual). scripts/virtual.sh runs it with any seed and number.
func TestVirtualVolumes(t *testing.T) {
	if testing.Short() {
		t.Skip("it computes for long")
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // one after the other, so that a seed says all
	var table tally
	told := 0
	for _, p := range virtualProfiles {
		if *virtualOnly != "" && p.name != *virtualOnly {
			continue
		}
		runs, wrong := p.runs, 0
		if !alone() {
			runs = p.short
		}
		if *virtualRuns > 0 {
			runs = *virtualRuns
		}
		for seed := range uint64(runs) {
			seed = *virtualSeed + *virtualStep*seed
			v, m := virtual.Draw(seed, soon)
			one := answerOf(t, p, seed, v, m)
			table.add(one)
			if one.distance > 1 && one.answer.wrong() {
				wrong++
			}
			if one.distance > 1 && one.asked() && told < *virtualTold {
				told++
				t.Log(one)
			}
		}
		if *virtualRuns == 0 && *virtualSeed == 1 && wrong > p.wrong {
			t.Errorf("%s: %d of %d verdicts are wrong, and %d were", p.name, wrong, runs, p.wrong)
		}
	}
	t.Logf("\n%v", &table)
}

// virtualAnswer is the answer of one run.
type virtualAnswer struct {
	profile  string
	seed     uint64
	volume   *virtual.Volume
	machine  *virtual.Machine
	verdict  results.Verdict
	lasted   float64 // seconds
	rights   []right
	right    results.Status
	distance float64
	answer   answer
}

// asked says whether the answer is one of those that are to be told.
func (one virtualAnswer) asked() bool {
	if *virtualTell == "" {
		return one.answer.wrong()
	}
	return regexp.MustCompile(*virtualTell).MatchString(string(one.answer))
}

func answerOf(t *testing.T, p virtualProfile, seed uint64, v *virtual.Volume, m *virtual.Machine) virtualAnswer {
	t.Helper()
	one := virtualAnswer{profile: p.name, seed: seed, volume: v, machine: m}
	run, plan := virtualRun(t, p, seed, v, m)
	one.verdict, one.lasted = results.Judge(run), run.Ended.Sub(run.Started).Seconds()
	one.rights = rights(one.volume, plan, run.Profile.Limits, one.lasted)
	one.right, one.distance = rightStatus(one.rights)
	one.answer = answered(one.verdict, one.right)
	return one
}

// String tells a wrong answer small enough to read.
func (one virtualAnswer) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s, seed %d: the verdict after %.0f s is %v, right is %v by a factor of %v\n  volume   %v\n  machine  %v\n",
		one.answer, one.profile, one.seed, one.lasted, one.verdict.Status, one.right, one.distance, one.volume, one.machine)
	for _, r := range one.rights {
		if f, has := r.finding(one.verdict); has && r.distance > 1 && r.of(f) != correct {
			fmt.Fprintf(&b, "  %s, %s\n    truth  %s, by a factor of %v and more\n    said   %s: %s\n", r.limit.Text, r.step, r.word(), r.distance, f.Word(), f.Reason())
		}
	}
	for _, f := range one.verdict.Findings {
		if f.Limit == nil {
			fmt.Fprintf(&b, "  %s: %s\n", f.Name, f.Reason())
		}
	}
	return b.String()
}

// tally counts answers by rows, in the order in which these came first.
type tally struct {
	names []string
	rows  map[string]map[answer]int
}

func (c *tally) count(name string, a answer) {
	if c.rows == nil {
		c.rows = map[string]map[answer]int{}
	}
	if c.rows[name] == nil {
		c.names, c.rows[name] = append(c.names, name), map[answer]int{}
	}
	c.rows[name][a]++
}

// add counts an answer by how far the truth is from another verdict, and where that is over 1.2 times by all else.
func (c *tally) add(one virtualAnswer) {
	c.count("0 all", one.answer)
	for _, by := range virtual.Distances {
		if one.distance >= by {
			c.count(fmt.Sprintf("1 over %v times from a limit", by), one.answer)
		}
	}
	for _, r := range one.rights {
		if f, has := r.finding(one.verdict); has && r.distance > 1 {
			c.count("4 "+r.limit.Text, r.of(f))
		}
	}
	if one.distance == 1 {
		return
	}
	c.count("2 profile "+one.profile, one.answer)
	c.count(fmt.Sprintf("2 right is %v", one.right), one.answer)
	for _, kind := range virtual.Kinds(one.volume, one.machine) {
		c.count("3 "+kind, one.answer)
	}
}

// String is a table of them. The rows of limits count findings, the others verdicts.
func (c *tally) String() string {
	var b strings.Builder
	b.WriteString("| volumes |")
	for _, a := range answers {
		fmt.Fprintf(&b, " %s |", a)
	}
	b.WriteString(" wrong | at most (97.5 %) |\n|" + strings.Repeat("---|", len(answers)+3) + "\n")
	slices.Sort(c.names)
	for _, name := range c.names {
		all, wrong := 0, 0
		fmt.Fprintf(&b, "| %s |", name[2:])
		for _, a := range answers {
			n := c.rows[name][a]
			if all += n; a.wrong() {
				wrong += n
			}
			fmt.Fprintf(&b, " %d |", n)
		}
		most := measure.BinomialInterval(float64(wrong), float64(all), measure.Final).High
		fmt.Fprintf(&b, " %.2f %% | %.2f %% |\n", 100*float64(wrong)/float64(all), 100*most)
	}
	return b.String()
}

// TestVirtualRounds: on a healthy volume each limit is judged that the profile has, every metric is one
// of its probe's, and all pass.
func TestVirtualRounds(t *testing.T) {
	v, m := healthy()
	for _, p := range virtualProfiles {
		run, plan := virtualRun(t, p, 1, v, m)
		for step, one := range run.Measurements() {
			probe, err := probes.New(step.Probe)
			if err != nil {
				t.Fatal(err)
			}
			if !slices.ContainsFunc(probe.Info().Metrics, func(m probes.Metric) bool { return m.Name == one.Metric && m.Unit == one.Unit }) {
				t.Errorf("%s: the probe has no %s in %s", step.Title(), one.Metric, one.Unit)
			}
		}
		verdict := results.Judge(run)
		for _, f := range verdict.Findings {
			if f.Status != results.Pass {
				t.Errorf("%s: %s of %s: %s: %s", p.name, f.Name, f.Step, f.Status, f.Reason())
			}
		}
		all := rights(v, plan, run.Profile.Limits, 30)
		if len(all) != len(verdict.Findings) {
			t.Errorf("%s: %d findings, and the truth of %d", p.name, len(verdict.Findings), len(all))
		}
		for _, r := range all {
			if _, has := r.finding(verdict); !has || !r.holds {
				t.Errorf("%s: %s of %s is judged: %v, holds: %v", p.name, r.limit.Text, r.step, has, r.holds)
			}
		}
	}
}
