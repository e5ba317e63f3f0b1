package runner

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"storebench/internal/probes"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/sys/volume"
	"storebench/internal/text/cmderr"
)

// groupRunner returns a runner of three empty directories in memory.
func groupRunner(t *testing.T) Runner {
	t.Helper()
	r := Runner{TimeLimit: time.Hour, SkipLiveSearch: true}
	for range 3 {
		r.Volumes = append(r.Volumes, Location{Dir: emptyDir(t)})
	}
	if facts, err := volume.Inspect(r.Volumes[0].Dir); err != nil || !facts.InMemory() {
		t.Skip("the final sync would write the data of other tests")
	}
	return r
}

// smallSteps need so little space that three volumes fit into the /dev/shm of a container.
func smallSteps() []ProbeStep {
	return []ProbeStep{
		{Name: "canary", Probe: &probes.Canary{}},
		{Name: "sync", Probe: &probes.DirSync{}, Rounds: 2, Duration: 20 * time.Millisecond},
	}
}

func requireNothingLeft(t *testing.T, r Runner) {
	t.Helper()
	for _, l := range r.Volumes {
		if left := dirEntries(t, l.Dir); len(left) > 0 {
			t.Errorf("%v was left behind", left)
		}
	}
}

// Every volume gets every round, and the rounds alone that were asked for.
func TestGroupRunsEveryRoundEverywhere(t *testing.T) {
	r := groupRunner(t)
	iops := ProbeStep{Name: "iops", Probe: &probes.WriteIOPS{}, Rounds: 3, Duration: 20 * time.Millisecond, Saturates: true}
	r.NextAlone = func(*Result) []AloneRound { return []AloneRound{{"iops", 1}} }
	rec, err := r.Run(t.Context(), append(smallSteps(), iops))
	must(t, err)
	if len(rec.Members) != 3 || len(rec.Incidents)+len(rec.Rounds) > 0 {
		t.Fatalf("%d volumes, incidents %+v", len(rec.Members), rec.Incidents)
	}
	for i, v := range rec.Members {
		syncs := len(v.Rounds.Readings(metrics.DirSync))
		together := len(v.Rounds.Readings(metrics.WriteIOPS))
		alone := len(v.Alone.Readings(metrics.WriteIOPS))
		if v.Name != r.Volumes[i].Dir || syncs != 2 || together != 3 || alone != i%2 || len(v.Incidents) > 0 {
			t.Errorf("%s: %d rounds of syncs, %d of IOPS and %d alone; incidents %+v", v.Name, syncs, together, alone, v.Incidents)
		}
		if want := (results.Colocation{SameMachine: 2, SameKernel: 2, SameFileSystem: 2, Queue: 1}); v.Colocation != want {
			t.Errorf("%s: %+v", v.Name, v.Colocation)
		}
	}
	requireNothingLeft(t, r)
}

// If one volume is refused, no other gets a round.
func TestGroupKeepsTheGuardsOfEachVolume(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(r *Runner, last string)
		want   string
		usage  bool
	}{
		"the same directory": {func(r *Runner, _ string) { r.Volumes[2] = r.Volumes[0] }, "are the same directory", true},
		"no directory":       {func(r *Runner, last string) { r.Volumes[2].Dir = filepath.Join(last, "absent") }, "absent", true},
		"no space":           {func(r *Runner, _ string) { r.Reserve.Bytes = 1 << 60 }, "in reserve", false},
	} {
		r := groupRunner(t)
		dirs := r
		dirs.Volumes = append([]Location{}, r.Volumes...)
		tt.change(&r, r.Volumes[2].Dir)
		r.Observe = func(p Progress) {
			if p.Round > 0 {
				t.Errorf("%s: %s ran", name, p.Step)
			}
		}
		_, err := r.Run(t.Context(), smallSteps())
		if err == nil || !strings.Contains(err.Error(), tt.want) || cmderr.IsUsage(err) != tt.usage {
			t.Errorf("%s: got %v, want %q", name, err, tt.want)
		}
		requireNothingLeft(t, dirs)
	}
}

func TestOtherHostsNeedTheSameProgram(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the hosts must run Linux")
	}
	self, err := os.Executable()
	must(t, err)
	for script, want := range map[string]string{
		`echo Welcome; exec "$0" "$@"`:                                      "",
		`echo 'sh: storebench: not found' >&2; exit 127`:                    "storebench: not found",
		`echo 'storebench: unknown handler "hello"' >&2; exit 2`:            "an older version",
		`echo '{"event":{"Build":"v9.9.9"}}'; echo '{"done":true}'; read x`: "has storebench v9.9.9",
	} {
		h, err := WeakestHost(t.Context(), []Location{{Dir: "here"}, {Name: "nats-1:/data", Command: []string{"sh", "-c", script, self}}})
		switch {
		case want == "" && (err != nil || h.CPUs == 0):
			t.Errorf("%s: got %+v, %v", script, h, err)
		case want != "" && (err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "nats-1:/data")):
			t.Errorf("%s: got %v, want %q", script, err, want)
		}
	}
}

func TestGroupNamesTheVolumeThatOthersWaitFor(t *testing.T) {
	var notes []string
	g := newGroup(Runner{Observe: func(p Progress) { notes = append(notes, p.Note) }}, nil)
	waiting := &member{Location: Location{Name: "nats-0:/data"}, busy: true}
	g.running = []*member{waiting, {Location: Location{Name: "nats-1:/data"}, busy: true}}
	for range 20 {
		g.reportLate()
	}
	if notes != nil {
		t.Errorf("nobody waits, but got %q", notes)
	}
	waiting.arrived = true
	for range 20 {
		g.reportLate()
	}
	if len(notes) != 1 || !strings.HasSuffix(notes[0], "waiting for nats-1:/data") {
		t.Errorf("got %q", notes)
	}
}
