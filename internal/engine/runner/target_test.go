package runner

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

	"storebench/internal/cmderr"
	"storebench/internal/engine/task"
	"storebench/internal/sys/volume"
	"storebench/probes"
	"storebench/results"
	"storebench/results/measure"
)

// fakeProbe is a probe with a fixed Info and fixed measurements. Run calls run.
type fakeProbe struct {
	info     probes.Info
	run      func(env *probes.Env) error
	measured []measure.Measurement
}

func (p *fakeProbe) Info() probes.Info { return p.info }

func (p *fakeProbe) Run(_ context.Context, env *probes.Env) ([]measure.Measurement, error) {
	return p.measured, p.run(env)
}

// placeAll puts all servers of a Raft group on the volume.
const placeAll = "all"

// raftStep returns a cluster step whose other servers each need the given space.
func raftStep(name, placement string, peer probes.Footprint) *Step {
	if placement == placeAll {
		peer = probes.Footprint{}
	}
	return &Step{
		Step:     results.Step{Name: name, Probe: "fake", Raft: true, Parameters: map[string]string{"placement": placement}},
		Instance: &fakeProbe{info: probes.Info{Name: "fake", Footprint: probes.Footprint{Bytes: 1 << 20, Files: 10}, PeerFootprint: peer}},
	}
}

// smallPeer is the footprint of a peer server that fits on any test machine.
var smallPeer = probes.Footprint{Bytes: 1 << 20, Files: 10}

// emptyDir returns an empty directory, in memory if possible.
func emptyDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp(sharedMemoryDir, "storebench-test-")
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

// newTestRunner returns a Runner that has done nothing yet.
func newTestRunner(c Config, dir string, steps ...*Step) *Runner {
	c.Dir, c.MaxDuration = dir, time.Minute
	policy := Policy{MaxOverrun: task.StallTimeout, ReportWaits: true, FinalSync: true, Hints: Hints{NoMemoryDir: ", or skip steps"}}
	return New(c, policy, steps, &results.Run{Tool: results.Tool{Version: "test", NATSServer: "2.15.3"}})
}

// openUnguarded opens the targets without the live-data guard, since other tests keep stores on
// the same file systems.
func openUnguarded(t *testing.T, r *Runner) error {
	t.Helper()
	t.Cleanup(func() { r.close(false) })
	if err := r.inspectAll(t.Context()); err != nil {
		return err
	}
	for _, tgt := range r.targets {
		tgt.LiveStores = volume.StoreSearch{}
	}
	if err := r.preflight(t.Context()); err != nil {
		return err
	}
	return r.startSupervisors(t.Context())
}

// mustOpen opens the targets until the test ends.
func mustOpen(t *testing.T, r *Runner) *Runner {
	t.Helper()
	must(t, openUnguarded(t, r))
	return r
}

// createScratch creates a scratch directory of another run, locked until the test ends.
func createScratch(t *testing.T, dir string) *volume.Scratch {
	t.Helper()
	s, err := volume.CreateScratch(t.Context(), volume.DirRef{Path: dir}, volume.Marker{RunID: "other"})
	must(t, err)
	t.Cleanup(func() { _ = s.Release() })
	return s
}

func dirEntries(t *testing.T, dir string) []string {
	t.Helper()
	var names []string
	found, err := os.ReadDir(dir)
	must(t, err)
	for _, entry := range found {
		names = append(names, entry.Name())
	}
	return names
}

func requireNote(t *testing.T, r *Runner, want string) {
	t.Helper()
	if !slices.ContainsFunc(r.result.Notes, func(note string) bool { return strings.Contains(note, want) }) {
		t.Errorf("no note contains %q: %q", want, r.result.Notes)
	}
}

// Each target gets a locked scratch directory, which rounds use and cleanup removes.
func TestTargets(t *testing.T) {
	dir, target, memory := emptyDir(t), emptyDir(t), emptyDir(t)
	r := mustOpen(t, newTestRunner(Config{Targets: []string{target}, MemoryDir: memory, ServerProgram: "/bin/server", ServerVersion: "2.12.4"}, dir, raftStep("raft", "leader", smallPeer)))
	name := "storebench-" + r.result.ID
	for _, d := range []string{dir, target, memory} {
		if diff := cmp.Diff([]string{name}, dirEntries(t, d)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", d, diff)
		}
		found, err := volume.Leftovers(t.Context(), d)
		oneLocked := len(found) == 1 && (found[0].Locked || found[0].Lockless)
		if err != nil || !oneLocked {
			t.Errorf("%s: %+v, %v; want one locked scratch directory", d, found, err)
		}
	}
	at := func(dir string) volume.DirRef {
		path := filepath.Join(dir, name)
		return volume.DirRef{Path: path, ID: mustIdentify(t, path)}
	}
	inMemory := at(memory)
	want := &clusterInput{Program: "/bin/server", Version: "2.12.4", Memory: &inMemory, Targets: []volume.DirRef{at(target)}}
	if diff := cmp.Diff(want, r.clusterInput(r.Steps[0])); diff != "" {
		t.Errorf("cluster input (-want +got):\n%s", diff)
	}
	c := r.result.Raft
	if c == nil || c.Server != "2.12.4" || c.Linked {
		t.Fatalf("Raft = %+v, want an external server 2.12.4", c)
	}
	if len(c.Targets) != 1 || c.Targets[0].Path != target {
		t.Errorf("Targets = %+v, want %s", c.Targets, target)
	}
	if c.Peers == nil || c.Peers.Path != memory {
		t.Errorf("Peers = %+v, want %s", c.Peers, memory)
	}
	requireNote(t, r, "are on the same file system")
	r.close(false)
	for _, d := range []string{dir, target, memory} {
		if left := dirEntries(t, d); len(left) != 0 {
			t.Errorf("%s contains %v, want it empty", d, left)
		}
	}
}

// A run has only the targets that its steps need.
func TestTargetsOfSteps(t *testing.T) {
	plain := func() *Step {
		return &Step{Step: results.Step{Name: "plain"}, Instance: &fakeProbe{info: probes.Info{Footprint: smallPeer}}}
	}
	leader := func() *Step { return raftStep("raft", "leader", smallPeer) }
	all := func() *Step { return raftStep("raft-all", placeAll, smallPeer) }
	tests := []struct {
		name    string
		targets []string
		steps   []*Step
		roles   []role
		need    probes.Footprint // of the last target
		raft    bool
	}{
		{"no cluster", nil, []*Step{plain()}, []role{rolePrimary}, smallPeer, false},
		{"all servers on the volume", nil, []*Step{plain(), all()}, []role{rolePrimary}, probes.Footprint{Bytes: 2 << 20, Files: 20}, true},
		{"two in memory", nil, []*Step{leader(), all()}, []role{rolePrimary, roleMemory}, probes.Footprint{Bytes: 2 << 20, Files: 20}, true},
		{"memory is sized for the largest step", nil, []*Step{leader(), raftStep("more", "follower", probes.Footprint{Bytes: 5 << 20, Files: 5})}, []role{rolePrimary, roleMemory}, probes.Footprint{Bytes: 10 << 20, Files: 20}, true},
		{"one in memory", []string{"b"}, []*Step{leader()}, []role{rolePrimary, roleExtra, roleMemory}, smallPeer, true},
		{"none in memory", []string{"b", "c"}, []*Step{leader(), leader()}, []role{rolePrimary, roleExtra, roleExtra}, probes.Footprint{Bytes: 2 << 20, Files: 20}, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			r := newTestRunner(Config{Targets: test.targets}, "a", test.steps...)
			var roles []role
			for _, tgt := range r.targets {
				roles = append(roles, tgt.role)
			}
			if diff := cmp.Diff(test.roles, roles); diff != "" {
				t.Errorf("targets (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(test.need, r.targets[len(r.targets)-1].need); diff != "" {
				t.Errorf("footprint of the last target (-want +got):\n%s", diff)
			}
			r.describeTargets()
			linked := r.result.Raft != nil && r.result.Raft.Linked && r.result.Raft.Server == "2.15.3"
			if (r.result.Raft != nil) != test.raft || test.raft && !linked {
				t.Errorf("Raft = %+v, want it set: %v", r.result.Raft, test.raft)
			}
			for _, s := range r.Steps {
				if in := r.clusterInput(s); (in != nil) != s.Raft {
					t.Errorf("step %s has cluster input %+v", s.Name, in)
				}
			}
		})
	}
}

// A duplicate is detected by identity, not by name.
func TestDuplicateDirectory(t *testing.T) {
	dir := emptyDir(t)
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Skip("symbolic links are not supported")
	}
	tests := []struct {
		name     string
		options  Config
		contains string
	}{
		{"as a target", Config{Targets: []string{dir}}, "are the same directory"},
		{"as a target through a link", Config{Targets: []string{link}}, "are the same directory"},
		{"two targets", Config{Targets: []string{emptyDir(t), link}}, "are the same directory"},
		{"as memory", Config{MemoryDir: link}, "--memory-dir"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			r := newTestRunner(test.options, dir, raftStep("raft", "leader", smallPeer))
			err := openUnguarded(t, r)
			if !cmderr.IsUsage(err) || !strings.Contains(err.Error(), test.contains) {
				t.Errorf("error %v, want a usage error containing %q", err, test.contains)
			}
			if left := dirEntries(t, dir); len(left) != 0 {
				t.Errorf("the volume contains %v, want it empty", left)
			}
		})
	}
}

// An unusable target is rejected before anything is written.
func TestBadTargets(t *testing.T) {
	dir, file := emptyDir(t), filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, nil, 0o600))
	tests := []struct {
		name     string
		options  Config
		peer     probes.Footprint
		usage    bool
		contains []string
	}{
		{"missing target", Config{Targets: []string{file + "-not"}}, smallPeer, true, []string{"file-not does not exist"}},
		{"target is a file", Config{Targets: []string{file}}, smallPeer, true, []string{"is not a directory"}},
		{"missing memory directory", Config{MemoryDir: file + "-not"}, smallPeer, true, []string{"file-not does not exist", "--memory-dir"}},
		{"too little memory", Config{MemoryDir: emptyDir(t)}, probes.Footprint{Bytes: 1 << 50, Files: 1}, true,
			[]string{" available", "2 servers", "up to 2253 TiB", "--memory-dir", "or skip steps"}},
		{"target too small", Config{Targets: []string{emptyDir(t), emptyDir(t)}}, probes.Footprint{Bytes: 1 << 50, Files: 1}, false,
			[]string{" available; this run needs up to"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			r := newTestRunner(test.options, dir, raftStep("raft", "leader", test.peer), raftStep("raft-b", "follower", smallPeer), raftStep("raft-b", "leader", smallPeer))
			err := openUnguarded(t, r)
			if err == nil || cmderr.IsUsage(err) != test.usage {
				t.Fatalf("error %v, want a usage error: %v", err, test.usage)
			}
			for _, want := range test.contains {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("error %q, want it to contain %q", err, want)
				}
			}
			if left := dirEntries(t, dir); len(left) != 0 {
				t.Errorf("the volume contains %v, want it empty", left)
			}
		})
	}
}

// The scratch directories are removed even if their supervisor processes were killed.
func TestSupervisorKilled(t *testing.T) {
	dir, memory := emptyDir(t), emptyDir(t)
	r := mustOpen(t, newTestRunner(Config{MemoryDir: memory}, dir, raftStep("raft", "leader", smallPeer)))
	for _, tgt := range r.targets {
		process, err := os.FindProcess(tgt.supervisor.PID())
		must(t, err)
		must(t, process.Kill())
	}
	r.close(false)
	if left := append(dirEntries(t, dir), dirEntries(t, memory)...); len(left) != 0 {
		t.Errorf("%v was left behind", left)
	}
}

// A run removes a killed run's leftovers from every target.
func TestLeftoversRemovedFromAllTargets(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("directory locks are not supported")
	}
	dir, target, memory := emptyDir(t), emptyDir(t), emptyDir(t)
	for _, d := range []string{dir, target, memory} {
		dead := createScratch(t, d)
		must(t, os.WriteFile(filepath.Join(dead.Path, "data"), []byte("left behind"), 0o600))
		must(t, dead.Release())
	}
	r := mustOpen(t, newTestRunner(Config{Targets: []string{target}, MemoryDir: memory}, dir, raftStep("raft", "leader", smallPeer)))
	for _, d := range []string{dir, target, memory} {
		requireNote(t, r, "removed "+d)
		if diff := cmp.Diff([]string{"storebench-" + r.result.ID}, dirEntries(t, d)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", d, diff)
		}
	}
}

// Only one run may use a volume at a time, but runs share the memory directory.
func TestConcurrentRuns(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("directory locks are not supported")
	}
	dir, target, memory := emptyDir(t), emptyDir(t), emptyDir(t)
	step := raftStep("raft", "leader", smallPeer)
	other := createScratch(t, memory)
	r := mustOpen(t, newTestRunner(Config{Targets: []string{target}, MemoryDir: memory}, dir, step))
	if notes := strings.Join(r.result.Notes, "\n"); strings.Contains(notes, other.Path) {
		t.Errorf("the live run's directory is reported as a leftover: %s", notes)
	}
	r.close(false)
	if diff := cmp.Diff([]string{filepath.Base(other.Path)}, dirEntries(t, memory)); diff != "" {
		t.Errorf("memory (-want +got):\n%s", diff)
	}
	createScratch(t, target)
	r = newTestRunner(Config{Targets: []string{target}, MemoryDir: memory}, dir, step)
	if err := openUnguarded(t, r); err == nil || !strings.Contains(err.Error(), "is locked by run") {
		t.Errorf("error = %v, want a target locked by another run", err)
	}
}

// If one target cannot be locked, the other scratch directories are removed.
func TestLockFails(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("directory locks are not supported")
	}
	dir, target := emptyDir(t), emptyDir(t)
	r := newTestRunner(Config{Targets: []string{target}, MemoryDir: emptyDir(t)}, dir, raftStep("raft", "leader", smallPeer))
	must(t, errors.Join(r.inspectAll(t.Context()), r.checkDistinct(), r.checkSpace()))
	late := createScratch(t, target)
	if err := r.startSupervisors(t.Context()); err == nil || !strings.Contains(err.Error(), "run other") {
		t.Errorf("error %v, want one that names the other run", err)
	}
	r.close(false)
	if left := dirEntries(t, dir); len(left) != 0 {
		t.Errorf("the volume contains %v, want it empty", left)
	}
	if diff := cmp.Diff([]string{filepath.Base(late.Path)}, dirEntries(t, target)); diff != "" {
		t.Errorf("target (-want +got):\n%s", diff)
	}
}

func TestTargetIsNamedOnce(t *testing.T) {
	for _, text := range []string{"input/output error", "the target /mnt/b: input/output error"} {
		if got := (targetError{errors.New(text), "/mnt/b"}).Error(); got != "the target /mnt/b: input/output error" {
			t.Errorf("targetError(%q) = %q, want the target named once", text, got)
		}
	}
}

// The result records that the volume holds a store only if one was found.
func TestLiveData(t *testing.T) {
	for _, stores := range [][]volume.LiveStore{nil, {{}}} {
		r := newTestRunner(Config{AllowLive: true}, emptyDir(t))
		r.primary().LiveStores.Stores = stores
		r.describeTargets()
		if want := len(stores) > 0; r.result.LiveData != want {
			t.Errorf("LiveData = %v with %d stores", r.result.LiveData, len(stores))
		}
	}
}
