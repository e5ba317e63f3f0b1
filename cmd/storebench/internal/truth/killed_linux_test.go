package truth

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/natscluster/natstest"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
	"storebench/internal/userfile"
)

var (
	kills     = flag.Int("kills", 6, "how many runs TestKilledAtRandom kills")
	killsSeed = flag.Uint64("kills-seed", 0, "the seed of its choices; 0 is the time")
	killsOf   = flag.String("kills-of", "", "kill this command alone, such as simulate")
)

// killed is a command that is killed while it runs.
type killed struct {
	name  string
	lasts time.Duration // about; the random moment lies within
	args  func(killer) []string
}

// killSteps are a round without a Raft group and one with it.
const killSteps = `
  - name: fsync
    probe: fsync
    duration: 300ms` + proposeStep

var killedCommands = []killed{
	{"check", 4 * time.Second, func(k killer) []string { return k.check() }},
	{"check --target", 4 * time.Second, func(k killer) []string { return k.check("--target", k.target) }},
	{"check --nats-server", 4 * time.Second, func(k killer) []string { return k.check("--nats-server", k.server) }},
	{"check --precondition", 5 * time.Second, func(k killer) []string { return k.check("--precondition") }},
	{"check --allow-live", 1500 * time.Millisecond, func(k killer) []string { return k.check("--allow-live", "--probe", "fsync") }},
	{"plan", 10 * time.Second, func(k killer) []string {
		return []string{"plan", k.dir, "--memory-dir", k.memory, "--profile", k.profile, "--dimension", "rate", "--duration", "15s"}
	}},
	{"watch", 2 * time.Second, func(k killer) []string {
		return []string{"watch", k.dir, "--listen", "127.0.0.1:0", "--every", "100ms"}
	}},
	{"simulate", time.Second, func(k killer) []string { return []string{"simulate", k.mount, "--size", "64MiB", "--every", "100ms"} }},
	{"doctor --probe", 3 * time.Second, func(k killer) []string {
		return []string{"doctor", "--store", k.dir, "--probe", "3s", "--interval", "100ms"}
	}},
}

// victims are whom the kill -9 meets: the program, its process group, one of its other processes,
// or all of them at the same time, as when a container is ended.
var victims = []string{"program", "group", "child", "all"}

// killer has the directories that the commands write to.
type killer struct {
	dir, target, memory, mount, temp, state, profile, report, server string

	random *rand.Rand
	tally  map[string]*killTally
}

// killTally is what became of the kills of a command.
type killTally struct {
	kills, later int           // later are those whose directories or mounts the next run, or clean, removed
	slowest      time.Duration // until no process was left
}

// TestKilledAtRandom: whatever is killed, whenever, no process is left, no run passes for it, and
// what the killed ones had no time to remove goes with the next run, or with clean.
func TestKilledAtRandom(t *testing.T) {
	t.Parallel()
	slowtest.Need(t, "loop", slowvolume.CanBlock("ext4"))
	seed := cmp.Or(*killsSeed, uint64(time.Now().UnixNano()))
	t.Logf("-kills-seed %d", seed)
	k := killer{
		dir: programtest.Target(t), memory: inMemory(t), mount: t.TempDir(), temp: t.TempDir(), state: t.TempDir(),
		profile: profile(t, []string{killSteps}, proposeLimits), report: filepath.Join(t.TempDir(), "run.json"), server: natstest.Program(t),
		random: rand.New(rand.NewPCG(seed, 0)), tally: map[string]*killTally{},
	}
	k.target = filepath.Join(k.dir, "target")
	if err := os.Mkdir(k.target, 0o700); err != nil {
		t.Fatal(err)
	}
	commands := slices.DeleteFunc(slices.Clone(killedCommands), func(c killed) bool { return *killsOf != "" && *killsOf != c.name })
	for done := 0; done < *kills; {
		c := commands[k.random.IntN(len(commands))]
		victim := victims[k.random.IntN(len(victims))]
		if k.kill(t, c, victim, time.Duration(k.random.Float64()*float64(c.lasts))) {
			done++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(k.tally)) {
		n := k.tally[name]
		t.Logf("%-24s %3d kills, %3d with something for the next run or clean; the last process was gone after %.1f s at the most", name, n.kills, n.later, n.slowest.Seconds())
	}
}

// kill starts a command, kills it, and looks at what is left. It says whether there was somebody to
// kill: the command may have ended before.
func (k killer) kill(t *testing.T, c killed, victim string, after time.Duration) bool {
	t.Helper()
	run, said := k.command(t, c), &bytes.Buffer{}
	run.Stderr = said
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { _ = run.Wait(); close(ended) }()
	select {
	case <-time.After(after):
	case <-ended:
		return false
	}
	phase := k.phase()
	whom := k.strike(t, run.Process.Pid, victim)
	at := time.Now()
	if victim == "child" && (c.name == "watch" || c.name == "simulate") {
		_ = run.Process.Signal(os.Interrupt) // they go on without
	}
	what := fmt.Sprintf("%s: kill -9 of %s after %.3f s, at %s", c.name, whom, after.Seconds(), phase)
	programtest.WaitFor(t, what+": the end of all processes", patience, func() bool { return len(processes(t, "")) == 0 })
	gone := time.Since(at)
	<-ended
	left := k.left(t)
	t.Logf("%s: exit code %d, no process after %.2f s, left %d %v", what, run.ProcessState.ExitCode(), gone.Seconds(), len(left), left)
	if victim == "child" && strings.HasPrefix(c.name, "check") && run.ProcessState.ExitCode() == 0 && len(programtest.Document(t, k.report).Incidents) > 0 {
		t.Errorf("%s: the run passes\n%s", what, said)
	}
	if whom != "" {
		k.count(c, len(left) > 0, gone)
	}
	if len(left) > 0 {
		if victim == "program" || victim == "group" { // the others clean up
			t.Errorf("%s: left %v", what, left)
		}
		k.tidy(t, what, c, left)
	}
	return whom != ""
}

func (k killer) count(c killed, later bool, gone time.Duration) {
	n := k.tally[c.name]
	if n == nil {
		n = &killTally{}
		k.tally[c.name] = n
	}
	n.kills++
	n.slowest = max(n.slowest, gone)
	if later {
		n.later++
	}
}

// strike kills a victim and says who it was.
func (k killer) strike(t *testing.T, program int, victim string) string {
	t.Helper()
	switch victim {
	case "program":
		_ = syscall.Kill(program, syscall.SIGKILL) // it may have ended, here and below
	case "group":
		_ = syscall.Kill(-program, syscall.SIGKILL)
	case "child":
		children := slices.DeleteFunc(processes(t, ""), func(pid int) bool { return pid == program })
		if len(children) == 0 {
			return ""
		}
		child := children[k.random.IntN(len(children))]
		line := words(fmt.Sprintf("/proc/%d/cmdline", child))
		_ = syscall.Kill(child, syscall.SIGKILL)
		return fmt.Sprintf("child %s %s", filepath.Base(string(line[0])), bytes.Join(line[1:], []byte(" ")))
	case "all":
		for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} { // so that none sees the end of another
			for _, pid := range processes(t, "") {
				_ = syscall.Kill(pid, signal)
			}
		}
	}
	return victim
}

// tidy has the next run, or clean, remove what is left.
func (k killer) tidy(t *testing.T, what string, c killed, left []string) {
	t.Helper()
	if k.random.IntN(2) == 0 {
		next := k.command(t, c)
		if err := next.Start(); err != nil {
			t.Fatal(err)
		}
		programtest.WaitFor(t, what+": the next run's removal of "+strings.Join(left, ", "), patience, func() bool {
			now := k.left(t)
			return !slices.ContainsFunc(left, func(one string) bool { return slices.Contains(now, one) })
		})
		_ = next.Process.Signal(os.Interrupt)
		_ = next.Wait() // it was interrupted
	} else {
		for _, dir := range []string{k.dir, k.target, k.memory} {
			clean := k.command(t, killed{args: func(killer) []string { return []string{"clean", dir} }})
			if o := programtest.Finish(t, clean); o.Code != 0 {
				t.Errorf("%s: clean ends with %d\n%s%s", what, o.Code, o.Stdout, o.Stderr)
			}
		}
	}
	if left := k.left(t); len(left) > 0 {
		t.Fatalf("%s: nobody removes %v", what, left)
	}
}

func (k killer) check(more ...string) []string {
	return append([]string{"check", k.dir, "--memory-dir", k.memory, "--profile", k.profile, "--duration", "12s", "-o", "json=" + k.report}, more...)
}

// command prepares a command, which leads a process group of its own as in a shell.
func (k killer) command(t *testing.T, c killed) *exec.Cmd {
	t.Helper()
	cmd := programtest.Command(t, programtest.Path, c.args(k)...)
	cmd.Env = append(cmd.Env, "XDG_STATE_HOME="+k.state, "TMPDIR="+k.temp)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return cmd
}

// phase is what the run has in its scratch directory at this moment.
func (k killer) phase() string {
	found, _ := filepath.Glob(filepath.Join(k.dir, "storebench-*", "*")) // the pattern is a good one
	var names []string
	for _, path := range found {
		if name := filepath.Base(path); name != "storebench-scratch.json" {
			names = append(names, name)
		}
	}
	switch {
	case names != nil:
		return strings.Join(names, ", ")
	case found != nil:
		return "no round"
	}
	return "no scratch directory"
}

// left is what lies where nothing may be left, mounts and loop devices included.
func (k killer) left(t *testing.T) (all []string) {
	t.Helper()
	for _, dir := range []string{k.dir, k.target, k.memory, k.temp, filepath.Dir(k.report), filepath.Join(k.state, "storebench", "runs")} {
		entries, _ := os.ReadDir(dir) // the runs' may not be there
		for _, e := range entries {
			path := filepath.Join(dir, e.Name())
			saving, _ := filepath.Match(userfile.Temporary, e.Name()) // later reports remove it, minutes later
			if e.Name() != "lost+found" && path != k.target && path != k.report && !saving && !strings.HasSuffix(path, ".json.zst") {
				all = append(all, path)
			}
		}
	}
	for _, dir := range []string{filepath.Dir(k.mount), k.temp} {
		if err := slowtest.Leftovers(dir); err != nil {
			all = append(all, slices.DeleteFunc(strings.Split(err.Error(), "\n"), func(line string) bool { return strings.Contains(line, " "+k.dir+" ") || line == "" })...)
		}
	}
	return all
}
