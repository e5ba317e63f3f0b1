package engine

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/sys/volume"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// fakeProbe is a probe with a Raft group.
type fakeProbe struct {
	info probes.Info
	run  func(env *probes.Env) error
	gave []measure.Measurement
}

func (p *fakeProbe) Info() probes.Info { return p.info }

func (p *fakeProbe) Run(_ context.Context, env *probes.Env) ([]measure.Measurement, error) {
	return p.gave, p.run(env)
}

// placeAll puts all servers of a Raft group on the volume.
const placeAll = "all"

// raftStep is a step with a Raft group whose servers take so much each.
func raftStep(name, place string, peer probes.Need) *plannedStep {
	if place == placeAll {
		peer = probes.Need{}
	}
	return &plannedStep{
		Step:  results.Step{Name: name, Probe: "fake", Raft: true, Parameters: map[string]string{"place": place}},
		probe: &fakeProbe{info: probes.Info{Name: "fake", Need: probes.Need{Bytes: 1 << 20, Files: 10}, Peers: peer}},
	}
}

var smallPeer = probes.Need{Bytes: 1 << 20, Files: 10}

// emptyDir is an empty directory in memory, where there is such.
func emptyDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp(sharedMemory, "storebench-test-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// engineOf is an engine that has done nothing yet.
func engineOf(t *testing.T, o Options, dir string, steps ...*plannedStep) *engine {
	t.Helper()
	p := &plan{steps: steps}
	p.addNeeds(o)
	must(t, p.checkTargets(o))
	o.Profile = &profiles.Profile{Name: "test", Budget: profiles.Duration(time.Minute)}
	return newEngine(Request{Options: o, Dir: dir, Tool: results.Tool{Version: "test", NATSServer: "2.15.3"}}, p, profiles.Profile{})
}

// openApart opens an engine's grounds without a look at JetStream stores beside
// them: other tests have some in memory and in the temporary directory.
func openApart(t *testing.T, e *engine) error {
	t.Helper()
	t.Cleanup(e.close)
	if err := e.look(t.Context()); err != nil {
		return err
	}
	for _, g := range e.grounds {
		g.Guard = volume.Guard{}
	}
	if err := e.admit(t.Context()); err != nil {
		return err
	}
	return e.lock(t.Context())
}

// opened is an engine that holds its grounds; they are given back at the end.
func opened(t *testing.T, e *engine) *engine {
	t.Helper()
	must(t, openApart(t, e))
	return e
}

// scratchIn creates a scratch directory of another run, locked until the test ends.
func scratchIn(t *testing.T, dir string) *volume.Scratch {
	t.Helper()
	s, err := volume.CreateScratch(t.Context(), volume.Place{Path: dir}, volume.Marker{RunID: "other"})
	must(t, err)
	t.Cleanup(func() { _ = s.Release() })
	return s
}

func entries(t *testing.T, dir string) []string {
	t.Helper()
	var names []string
	found, err := os.ReadDir(dir)
	must(t, err)
	for _, entry := range found {
		names = append(names, entry.Name())
	}
	return names
}

func requireNote(t *testing.T, e *engine, words string) {
	t.Helper()
	if !slices.ContainsFunc(e.run.Notes, func(note string) bool { return strings.Contains(note, words) }) {
		t.Errorf("no note says %q: %q", words, e.run.Notes)
	}
}

// TestGrounds: each ground gets a scratch directory of the run's, the round is
// told of them, and nothing stays.
func TestGrounds(t *testing.T) {
	dir, target, memory := emptyDir(t), emptyDir(t), emptyDir(t)
	e := opened(t, engineOf(t, Options{Targets: []string{target}, MemoryDir: memory, Server: Server{Program: "/bin/server", Version: "2.12.4"}}, dir, raftStep("raft", "leader", smallPeer)))
	name := "storebench-" + e.run.ID
	for _, d := range []string{dir, target, memory} {
		if diff := cmp.Diff([]string{name}, entries(t, d)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", d, diff)
		}
		if found, err := volume.Leftovers(t.Context(), d); err != nil || len(found) != 1 || !found[0].Locked && !found[0].Lockless {
			t.Errorf("%s: %+v, %v; want one that is held", d, found, err)
		}
	}
	at := func(dir string) volume.Place {
		path := filepath.Join(dir, name)
		return volume.Place{Path: path, ID: identified(t, path)}
	}
	inMemory := at(memory)
	want := &raftTask{Program: "/bin/server", Version: "2.12.4", Memory: &inMemory, Targets: []volume.Place{at(target)}}
	if diff := cmp.Diff(want, e.raftTask(e.plan.steps[0])); diff != "" {
		t.Errorf("task (-want +got):\n%s", diff)
	}
	if r := e.run.Raft; r == nil || r.Server != "2.12.4" || r.Linked || len(r.Targets) != 1 || r.Targets[0].Path != target || r.Peers == nil || r.Peers.Path != memory {
		t.Errorf("the run has %+v", r)
	}
	requireNote(t, e, "lie on one file system")
	e.close()
	for _, d := range []string{dir, target, memory} {
		if left := entries(t, d); len(left) != 0 {
			t.Errorf("%s holds %v", d, left)
		}
	}
}

// TestGroundsOfSteps: servers stand elsewhere only where a step has such.
func TestGroundsOfSteps(t *testing.T) {
	plain := func() *plannedStep {
		return &plannedStep{Step: results.Step{Name: "plain"}, probe: &fakeProbe{info: probes.Info{Need: smallPeer}}}
	}
	leader := func() *plannedStep { return raftStep("raft", "leader", smallPeer) }
	all := func() *plannedStep { return raftStep("raft-all", placeAll, smallPeer) }
	tests := []struct {
		name    string
		targets []string
		steps   []*plannedStep
		kinds   []groundKind
		need    probes.Need // of the last
		raft    bool
	}{
		{"no Raft group", nil, []*plannedStep{plain()}, []groundKind{groundVolume}, smallPeer, false},
		{"all servers on the volume", nil, []*plannedStep{plain(), all()}, []groundKind{groundVolume}, probes.Need{Bytes: 2 << 20, Files: 20}, true},
		{"two in memory", nil, []*plannedStep{leader(), all()}, []groundKind{groundVolume, groundMemory}, probes.Need{Bytes: 2 << 20, Files: 20}, true},
		{"the largest counts in memory", nil, []*plannedStep{leader(), raftStep("more", "follower", probes.Need{Bytes: 5 << 20, Files: 5})}, []groundKind{groundVolume, groundMemory}, probes.Need{Bytes: 10 << 20, Files: 20}, true},
		{"one in memory", []string{"b"}, []*plannedStep{leader()}, []groundKind{groundVolume, groundTarget, groundMemory}, smallPeer, true},
		{"none in memory", []string{"b", "c"}, []*plannedStep{leader(), leader()}, []groundKind{groundVolume, groundTarget, groundTarget}, probes.Need{Bytes: 2 << 20, Files: 20}, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			e := engineOf(t, Options{Targets: test.targets}, "a", test.steps...)
			var kinds []groundKind
			for _, g := range e.grounds {
				kinds = append(kinds, g.kind)
			}
			if diff := cmp.Diff(test.kinds, kinds); diff != "" {
				t.Errorf("grounds (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(test.need, e.grounds[len(e.grounds)-1].need); diff != "" {
				t.Errorf("need of the last (-want +got):\n%s", diff)
			}
			e.describe()
			if (e.run.Raft != nil) != test.raft || test.raft && (!e.run.Raft.Linked || e.run.Raft.Server != "2.15.3") {
				t.Errorf("the run has %+v, want one: %v", e.run.Raft, test.raft)
			}
			for _, s := range e.plan.steps {
				if task := e.raftTask(s); (task != nil) != s.Raft {
					t.Errorf("step %s has the task %+v", s.Name, task)
				}
			}
		})
	}
}

// TestOneDirectoryTwice: it is found by what the directory is, not by its name.
func TestOneDirectoryTwice(t *testing.T) {
	dir := emptyDir(t)
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Skip("no symbolic links here")
	}
	tests := []struct {
		name    string
		options Options
		says    string
	}{
		{"as a target", Options{Targets: []string{dir}}, "are one directory"},
		{"as a target through a link", Options{Targets: []string{link}}, "are one directory"},
		{"two targets", Options{Targets: []string{emptyDir(t), link}}, "are one directory"},
		{"as memory", Options{MemoryDir: link}, "--memory-dir"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			e := engineOf(t, test.options, dir, raftStep("raft", "leader", smallPeer))
			err := openApart(t, e)
			if !errors.Is(err, ErrUsage) || !strings.Contains(err.Error(), test.says) {
				t.Errorf("error %v, want ErrUsage and %q in it", err, test.says)
			}
			if left := entries(t, dir); len(left) != 0 {
				t.Errorf("it holds %v", left)
			}
		})
	}
}

// TestBadGrounds: what cannot be used is refused as the volume itself would be.
func TestBadGrounds(t *testing.T) {
	dir, file := emptyDir(t), filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, nil, 0o600))
	tests := []struct {
		name    string
		options Options
		peer    probes.Need
		usage   bool
		says    []string
	}{
		{"a target that is missing", Options{Targets: []string{file + "-not"}}, smallPeer, true, []string{"file-not does not exist"}},
		{"a target that is a file", Options{Targets: []string{file}}, smallPeer, true, []string{"is not a directory"}},
		{"memory that is missing", Options{MemoryDir: file + "-not"}, smallPeer, true, []string{"file-not does not exist", "--memory-dir"}},
		{"too little memory", Options{MemoryDir: emptyDir(t)}, probes.Need{Bytes: 1 << 50, Files: 1}, true,
			[]string{" available", "2 servers", "up to 2253 TiB", "--memory-dir", "--skip raft,raft-b"}},
		{"a target that is too small", Options{Targets: []string{emptyDir(t), emptyDir(t)}}, probes.Need{Bytes: 1 << 50, Files: 1}, false,
			[]string{" available; this run needs up to"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			e := engineOf(t, test.options, dir, raftStep("raft", "leader", test.peer), raftStep("raft-b", "follower", smallPeer), raftStep("raft-b", "leader", smallPeer))
			err := openApart(t, e)
			if err == nil || errors.Is(err, ErrUsage) != test.usage {
				t.Fatalf("error %v, want ErrUsage: %v", err, test.usage)
			}
			for _, words := range test.says {
				if !strings.Contains(err.Error(), words) {
					t.Errorf("error %q, want %q in it", err, words)
				}
			}
			if left := entries(t, dir); len(left) != 0 {
				t.Errorf("the volume holds %v", left)
			}
		})
	}
}

// The scratch directories are removed even if their keeper processes were killed.
func TestKeeperKilled(t *testing.T) {
	dir, memory := emptyDir(t), emptyDir(t)
	e := opened(t, engineOf(t, Options{MemoryDir: memory}, dir, raftStep("raft", "leader", smallPeer)))
	for _, g := range e.grounds {
		process, err := os.FindProcess(g.keeper.PID())
		must(t, err)
		must(t, process.Kill())
	}
	e.close()
	if left := append(entries(t, dir), entries(t, memory)...); len(left) != 0 {
		t.Errorf("%v was left behind", left)
	}
}

// TestKilledRunsGrounds: the next run finds what a killed one left, everywhere.
func TestKilledRunsGrounds(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("there are no locks on directories")
	}
	dir, target, memory := emptyDir(t), emptyDir(t), emptyDir(t)
	for _, d := range []string{dir, target, memory} {
		dead := scratchIn(t, d)
		must(t, os.WriteFile(filepath.Join(dead.Path, "data"), []byte("left behind"), 0o600))
		must(t, dead.Release())
	}
	e := opened(t, engineOf(t, Options{Targets: []string{target}, MemoryDir: memory}, dir, raftStep("raft", "leader", smallPeer)))
	for _, d := range []string{dir, target, memory} {
		requireNote(t, e, "removed "+d)
		if diff := cmp.Diff([]string{"storebench-" + e.run.ID}, entries(t, d)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", d, diff)
		}
	}
}

// TestBesideALivingRun: a volume is measured by one run at a time; memory is
// shared.
func TestBesideALivingRun(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("there are no locks on directories")
	}
	dir, target, memory := emptyDir(t), emptyDir(t), emptyDir(t)
	step := raftStep("raft", "leader", smallPeer)
	other := scratchIn(t, memory)
	e := opened(t, engineOf(t, Options{Targets: []string{target}, MemoryDir: memory}, dir, step))
	requireNote(t, e, "was not removed")
	e.close()
	if diff := cmp.Diff([]string{filepath.Base(other.Path)}, entries(t, memory)); diff != "" {
		t.Errorf("memory (-want +got):\n%s", diff)
	}
	scratchIn(t, target)
	e = engineOf(t, Options{Targets: []string{target}, MemoryDir: memory}, dir, step)
	if err := openApart(t, e); err == nil || !strings.Contains(err.Error(), "holds it") {
		t.Errorf("a target under another run: %v", err)
	}
}

// TestLockFails: what was made before stays nowhere.
func TestLockFails(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("there are no locks on directories")
	}
	dir, target := emptyDir(t), emptyDir(t)
	e := engineOf(t, Options{Targets: []string{target}, MemoryDir: emptyDir(t)}, dir, raftStep("raft", "leader", smallPeer))
	must(t, errors.Join(e.look(t.Context()), e.distinct(), e.room()))
	late := scratchIn(t, target)
	if err := e.lock(t.Context()); err == nil || !strings.Contains(err.Error(), "run other") {
		t.Errorf("error %v, want one that names the other run", err)
	}
	e.close()
	if left := entries(t, dir); len(left) != 0 {
		t.Errorf("the volume holds %v", left)
	}
	if diff := cmp.Diff([]string{filepath.Base(late.Path)}, entries(t, target)); diff != "" {
		t.Errorf("target (-want +got):\n%s", diff)
	}
}
