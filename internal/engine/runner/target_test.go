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

	"storebench/internal/probes"
	"storebench/internal/results/measure"
	"storebench/internal/sys/volume"
	"storebench/internal/text/cmderr"
)

// fakeProbe is a probe with a fixed Info and fixed rounds. Run calls run.
type fakeProbe struct {
	info     probes.Info
	run      func(env *probes.Env) error
	measured measure.Rounds
}

func (p *fakeProbe) Info() probes.Info { return p.info }

func (p *fakeProbe) Run(_ context.Context, env *probes.Env) (measure.Rounds, error) {
	return p.measured, p.run(env)
}

// clusterStep returns a cluster step whose other servers each need the given space.
func clusterStep(name string, peer probes.Footprint) ProbeStep {
	info := probes.Info{Footprint: probes.Footprint{Bytes: 1 << 20, Files: 10}, PeerFootprint: peer, ServerMemory: 1}
	return ProbeStep{Name: name, Probe: &fakeProbe{info: info}}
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

// newTestSession returns a session that knows the needs of its steps, and has done nothing else yet.
func newTestSession(config Runner, dir string, steps ...ProbeStep) *session {
	config.Dir, config.TimeLimit = dir, time.Minute
	r := newSession(config, steps)
	r.setNeeds()
	return r
}

// openUnguarded opens the targets without the live-data guard, since other tests keep stores on
// the same file systems.
func openUnguarded(t *testing.T, r *session) error {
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
func mustOpen(t *testing.T, r *session) *session {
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

func requireNote(t *testing.T, r *session, want string) {
	t.Helper()
	if !slices.ContainsFunc(r.result.Notes, func(note string) bool { return strings.Contains(note, want) }) {
		t.Errorf("no note contains %q: %q", want, r.result.Notes)
	}
}

// Each target gets a locked scratch directory, which rounds use and cleanup removes.
func TestTargets(t *testing.T) {
	dir, memory := emptyDir(t), emptyDir(t)
	server := Server{Program: "/bin/server", Version: "2.12.4"}
	r := mustOpen(t, newTestSession(Runner{MemoryDir: memory, Server: server}, dir, clusterStep("raft", smallPeer)))
	name := "storebench-" + r.result.ID
	for _, d := range []string{dir, memory} {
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
	if in := r.roundInput(r.steps[0]); in.Server != server || in.Memory == nil || *in.Memory != at(memory) {
		t.Errorf("the round has the server %+v and the memory directory %+v", in.Server, in.Memory)
	}
	c := r.result.TestCluster
	if c == nil || c.Server != "2.12.4" || c.Binary != server.Program {
		t.Fatalf("TestCluster = %+v, want an external server 2.12.4", c)
	}
	if c.Peers == nil || c.Peers.Path != memory {
		t.Errorf("Peers = %+v, want %s", c.Peers, memory)
	}
	requireNote(t, r, "are on the same file system")
	r.close(false)
	for _, d := range []string{dir, memory} {
		if left := dirEntries(t, d); len(left) != 0 {
			t.Errorf("%s contains %v, want it empty", d, left)
		}
	}
}

// A run has only the targets that its steps need.
func TestTargetsOfSteps(t *testing.T) {
	plain := func() ProbeStep {
		return ProbeStep{Name: "plain", Probe: &fakeProbe{info: probes.Info{Footprint: smallPeer}}}
	}
	cluster := func() ProbeStep { return clusterStep("raft", smallPeer) }
	tests := []struct {
		name  string
		steps []ProbeStep
		roles []role
		need  probes.Footprint // of the last target
		raft  bool
	}{
		{"no cluster", []ProbeStep{plain()}, []role{rolePrimary}, smallPeer, false},
		{"two in memory", []ProbeStep{plain(), cluster()}, []role{rolePrimary, roleMemory},
			probes.Footprint{Bytes: 2 << 20, Files: 20}, true},
		{"memory is sized for the largest step",
			[]ProbeStep{cluster(), clusterStep("more", probes.Footprint{Bytes: 5 << 20, Files: 5})},
			[]role{rolePrimary, roleMemory}, probes.Footprint{Bytes: 10 << 20, Files: 20}, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			r := newTestSession(Runner{}, "a", test.steps...)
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
			if c := r.result.TestCluster; (c != nil) != test.raft || c != nil && c.Server != "" {
				t.Errorf("TestCluster = %+v, want the embedded server: %v", c, test.raft)
			}
			for _, s := range r.steps {
				if in := r.roundInput(s).Memory; (in != nil) != s.runsCluster() {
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
	err := openUnguarded(t, newTestSession(Runner{MemoryDir: link}, dir, clusterStep("raft", smallPeer)))
	if !cmderr.IsUsage(err) || !strings.Contains(err.Error(), "--memory-dir") {
		t.Errorf("error %v, want a usage error that names --memory-dir", err)
	}
	if left := dirEntries(t, dir); len(left) != 0 {
		t.Errorf("the volume contains %v, want it empty", left)
	}
}

// An unusable memory directory is rejected before anything is written.
func TestBadMemoryDirectory(t *testing.T) {
	dir, file := emptyDir(t), filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, nil, 0o600))
	tests := []struct {
		name     string
		options  Runner
		peer     probes.Footprint
		contains []string
	}{
		{"file", Runner{MemoryDir: file}, smallPeer, []string{"is not a directory"}},
		{"missing memory directory", Runner{MemoryDir: file + "-not"}, smallPeer,
			[]string{"file-not does not exist", "--memory-dir"}},
		{"too little memory", Runner{MemoryDir: emptyDir(t)}, probes.Footprint{Bytes: 1 << 50, Files: 1},
			[]string{" available", "2 servers", "up to 2253 TiB", "--memory-dir"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			r := newTestSession(test.options, dir, clusterStep("raft", test.peer), clusterStep("raft-b", smallPeer))
			err := openUnguarded(t, r)
			if !cmderr.IsUsage(err) {
				t.Fatalf("error %v, want a usage error", err)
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
	r := mustOpen(t, newTestSession(Runner{MemoryDir: memory}, dir, clusterStep("raft", smallPeer)))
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
	dir, memory := emptyDir(t), emptyDir(t)
	for _, d := range []string{dir, memory} {
		dead := createScratch(t, d)
		must(t, os.WriteFile(filepath.Join(dead.Path, "data"), []byte("left behind"), 0o600))
		must(t, dead.Release())
	}
	r := mustOpen(t, newTestSession(Runner{MemoryDir: memory}, dir, clusterStep("raft", smallPeer)))
	for _, d := range []string{dir, memory} {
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
	dir, memory := emptyDir(t), emptyDir(t)
	step := clusterStep("raft", smallPeer)
	other := createScratch(t, memory)
	r := mustOpen(t, newTestSession(Runner{MemoryDir: memory}, dir, step))
	if notes := strings.Join(r.result.Notes, "\n"); strings.Contains(notes, other.Path) {
		t.Errorf("the live run's directory is reported as a leftover: %s", notes)
	}
	r.close(false)
	if diff := cmp.Diff([]string{filepath.Base(other.Path)}, dirEntries(t, memory)); diff != "" {
		t.Errorf("memory (-want +got):\n%s", diff)
	}
	createScratch(t, dir)
	r = newTestSession(Runner{MemoryDir: memory}, dir, step)
	if err := openUnguarded(t, r); err == nil || !strings.Contains(err.Error(), "is locked by run") {
		t.Errorf("error = %v, want the volume locked by another run", err)
	}
}

// If the volume cannot be locked, the run leaves nothing behind and keeps the other run's directory.
func TestLockFails(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("directory locks are not supported")
	}
	dir, memory := emptyDir(t), emptyDir(t)
	r := newTestSession(Runner{MemoryDir: memory}, dir, clusterStep("raft", smallPeer))
	must(t, errors.Join(r.inspectAll(t.Context()), r.checkDistinct(), r.checkSpace()))
	late := createScratch(t, dir)
	if err := r.startSupervisors(t.Context()); err == nil || !strings.Contains(err.Error(), "run other") {
		t.Errorf("error %v, want one that names the other run", err)
	}
	r.close(false)
	if left := dirEntries(t, memory); len(left) != 0 {
		t.Errorf("the memory directory contains %v, want it empty", left)
	}
	if diff := cmp.Diff([]string{filepath.Base(late.Path)}, dirEntries(t, dir)); diff != "" {
		t.Errorf("volume (-want +got):\n%s", diff)
	}
}

// The result records that the volume holds a store only if one was found.
func TestLiveData(t *testing.T) {
	for _, stores := range [][]volume.LiveStore{nil, {{}}} {
		r := newTestSession(Runner{AllowLive: true}, emptyDir(t))
		r.primary().LiveStores.Stores = stores
		r.describeTargets()
		if want := len(stores) > 0; r.result.LiveData != want {
			t.Errorf("LiveData = %v with %d stores", r.result.LiveData, len(stores))
		}
	}
}
