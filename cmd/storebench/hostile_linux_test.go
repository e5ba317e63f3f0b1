package main

import (
	"archive/tar"
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume/slowtest"
)

const (
	// hostileSize is how large a hostile file is once it is unpacked.
	hostileSize = 64 << 20
	// mostMemory is what reading one may take.
	mostMemory = 1 << 30
	// mostTime is of the CPUs, and generous: what is refused takes a second or two, and what grows
	// with the square of the things in a file takes hours.
	mostTime = time.Minute
)

// spent is what a run of the program took.
type spent struct {
	memory int64         // the most that was resident, in bytes; at least what this test had when it forked
	took   time.Duration // of the CPUs
	said   string
	code   int
}

// spend runs the program, and ends it once it takes more than it may.
func spend(t *testing.T, args ...string) spent {
	t.Helper()
	var said strings.Builder
	cmd := programtest.Command(t, "storebench", args...)
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go endGreedy(cmd.Process, ended)
	err := cmd.Wait()
	close(ended)
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	usage := cmd.ProcessState.SysUsage().(*syscall.Rusage)
	return spent{usage.Maxrss << 10, cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), said.String(), cmd.ProcessState.ExitCode()}
}

// endGreedy kills a process that is over its bound of memory, before it hurts the machine. The
// command's own time ends one that goes on and on.
func endGreedy(p *os.Process, ended <-chan struct{}) {
	for {
		select {
		case <-ended:
			return
		case <-time.After(10 * time.Millisecond):
		}
		var pages, resident int64
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.Pid))
		_, _ = fmt.Sscan(string(text), &pages, &resident)
		if resident*int64(os.Getpagesize()) > mostMemory+mostMemory/2 {
			_ = p.Kill()
		}
	}
}

// filler stands in a document where the many things go.
const filler = "@many@"

// fill writes a text to a file, with as many items in the place of filler as make it so large.
func fill(t *testing.T, text, item string, size int) string {
	t.Helper()
	before, after, _ := strings.Cut(text, `"`+filler+`"`)
	path := filepath.Join(t.TempDir(), "file")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	out := bufio.NewWriterSize(file, 1<<20)
	written, _ := out.WriteString(before)
	for i := 0; written < size; i++ {
		if i > 0 && !strings.HasSuffix(item, "\n") {
			_ = out.WriteByte(',')
		}
		one := item
		if strings.Contains(item, "%") {
			one = fmt.Sprintf(item, i)
		}
		n, _ := out.WriteString(one)
		written += n + 1
	}
	_, _ = out.WriteString(after)
	if err := out.Flush(); err != nil {
		t.Fatal(err)
	}
	return path
}

// put puts a value into a document, at a path such as steps.0.measurements; what is not
// there is made.
func put(in any, path string, value any) any {
	key, rest, more := strings.Cut(path, ".")
	if key == "0" {
		list, _ := in.([]any)
		if len(list) == 0 {
			list = []any{nil}
		}
		if list[0] = value; more {
			list[0] = put(map[string]any{}, rest, value)
		}
		return list
	}
	object, _ := in.(map[string]any)
	if object == nil {
		object = map[string]any{}
	}
	if !more {
		object[key] = value
		return object
	}
	object[key] = put(object[key], rest, value)
	return object
}

// TestHostileFiles: no file, however many things are in it, takes more than its share of the
// machine. Each has the size of a large real one and is refused, or told of.
func TestHostileFiles(t *testing.T) {
	t.Parallel()
	slowtest.Long(t)
	run, bundle := []string{"report"}, []string{"doctor"}
	profile, log := []string{"profiles", "show"}, []string{"logs"}
	config := []string{"check", t.TempDir(), "--nats-config"}
	const round = `{"distribution":{"count":1,"min_nanoseconds":0,"max_nanoseconds":0,"sum_nanoseconds":0,"bins_nanoseconds":[0,1],"slice_width_nanoseconds":100000000,"slices":[[0,0,0,1]]}}`
	for _, tt := range []struct {
		name string
		args []string
		text string // what stands around the things
		item string // one of them; %d is its number
		says string
	}{
		{"rounds", run, hostileRun(t, "steps.0.measurements.0.rounds"), round, ""},
		{"a series", run, hostileRun(t, "steps.0.measurements.0.rounds.0.series.values"), `1`, "series.values they"},
		{"incidents", run, hostileRun(t, "incidents"), `{"kind":"error","step":"fsync","detail":"sync: input/output error"}`, "too many incidents: "},
		{"labels", run, strings.NewReplacer("[", "{", "]", "}").Replace(`{"schema":2,"tool":{"name":"storebench"},"labels":["` + filler + `"]}`), `"%d":""`, "in labels they"},
		{"servers", bundle, `{"servers":["` + filler + `"]}`, `{"before":{},"after":{}}`, "in servers they"},
		{"streams", bundle, `{"servers":[{"before":{"jsz":{"account_details":[{"stream_detail":["` + filler + `"]}]}},"after":{}}]}`, `{}`, "stream_detail they"},
		{"steps of a profile", profile, `{"name":"x","steps":["` + filler + `"]}`, `{}`, "over 1048576 bytes"},
		{"settings", config, `a: ["` + filler + `"]`, `1`, "over 8 MB"},
		{"records of a log", log, `"` + filler + `"`, "{\"pod\":\"p%[1]d\",\"log\":\"[7] 2026/11/22 06:31:08.123456 [WRN] RAFT [abc%[1]d - _meta_] Falling behind\"}\n", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := fill(t, tt.text, tt.item, hostileSize)
			if tt.args[0] == "doctor" {
				path = zipped(t, path)
			}
			used := spend(t, append(slices.Clone(tt.args), path)...)
			t.Logf("%d MB, %v, exit code %d: %.400s", used.memory>>20, used.took, used.code, used.said)
			if used.memory > mostMemory || used.took > mostTime || !strings.Contains(used.said, tt.says) {
				t.Errorf("it takes too much, or does not say %q", tt.says)
			}
		})
	}
}

// TestHostileReferences: a small file may ask for the same thing again and again.
func TestHostileReferences(t *testing.T) {
	dir := t.TempDir()
	profile, config := filepath.Join(dir, "p.yaml"), filepath.Join(dir, "nats.conf")
	parameters, step := strings.Repeat("[1],", 1000), strings.Repeat("*s,", 100_000)
	err := errors.Join(
		os.WriteFile(profile, []byte("name: &s ["+parameters+"]\nsteps: ["+step+"]\n"), 0o600),
		os.WriteFile(config, []byte(strings.Repeat("include more.conf\n", 900)), 0o600),
		os.WriteFile(filepath.Join(dir, "more.conf"), []byte(strings.Repeat("a: 1\n", 100_000)), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	for says, args := range map[string][]string{
		"over 20000 values": {"profiles", "show", profile},
		"over 8 MB":         {"check", dir, "--nats-config", config},
	} {
		if used := spend(t, args...); used.memory > mostMemory/2 || used.took > mostTime || !strings.Contains(used.said, says) {
			t.Errorf("%q took %d MB and %v: %s", args, used.memory>>20, used.took, used.said)
		}
	}
}

// packed puts what was seen into a bundle.
func zipped(t *testing.T, seen string) string {
	t.Helper()
	text, err := os.ReadFile(seen)
	if err != nil {
		t.Fatal(err)
	}
	var bundle bytes.Buffer
	out := tar.NewWriter(&bundle)
	err = out.WriteHeader(&tar.Header{Name: "seen.json", Mode: 0o600, Size: int64(len(text))})
	if err == nil {
		_, err = out.Write(text)
	}
	if err = errors.Join(err, out.Close()); err == nil {
		err = os.WriteFile(seen, bundle.Bytes(), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return seen
}

// hostileRun is a run document with the filler in the list at a path.
func hostileRun(t *testing.T, at string) string {
	t.Helper()
	text, err := json.Marshal(put(hostileBase(t), at, []any{filler}))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// hostileBase is a small run without limits.
func hostileBase(t *testing.T) map[string]any {
	text, err := os.ReadFile("../../results/render/testdata/odd.json")
	if err != nil {
		t.Fatal(err)
	}
	var document map[string]any
	if err := json.Unmarshal(text, &document); err != nil {
		t.Fatal(err)
	}
	put(document, "profile.limits", []any{}) // some are of a probe that does not exist
	return document
}
