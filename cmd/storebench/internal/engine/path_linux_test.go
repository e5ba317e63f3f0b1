package engine_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume/slowtest"
	"storebench/internal/volume"
	"storebench/probes"
)

// parts are the profiles that have every probe together, each with some of a Raft group, whose servers write
// to all directories. They run at the same time.
const parts = 3

// everyProbe is such a profile: a short round of each of its probes.
func everyProbe(t *testing.T, part int) string {
	t.Helper()
	small := map[string]string{
		"max-bytes": "1MiB", "groups": "8", "bound": "500ms", "dirty": "256KiB", "blocks": "3", "block-size": "64KiB", "subjects": "10",
		"stored": "256KiB", "consumers": "3", "store-size": "4MiB", "stream-size": "2MiB", "rate": "100", "streams": "2",
	}
	var b strings.Builder
	b.WriteString(`name: everything
description: a short round of each probe
workload: {messages-per-second: 100, message-size: 1KiB, streams: 2, consumers: 2, raft-groups: 8, sync: default, cipher: none, compression: none, io-semaphore: 0}
budget: 4m
rounds: 1
limits: []
steps:
`)
	for i, name := range probes.Names() {
		if i%parts != part {
			continue
		}
		probe, err := probes.New(name)
		if err != nil {
			t.Fatal(err)
		}
		var set []string
		for parameter, value := range small {
			if _, has := probes.Value(probe, parameter); has && probes.Set(probe, parameter, value) == nil {
				set = append(set, parameter+": "+value)
			}
		}
		fmt.Fprintf(&b, "  - {name: %s, probe: %s, duration: 300ms, set: {%s}}\n", name, name, strings.Join(set, ", "))
	}
	file := filepath.Join(t.TempDir(), "everything.yaml")
	if err := os.WriteFile(file, []byte(b.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// changing are the system calls that make, write, rename or remove by a name.
const changing = "openat,open,creat,mkdir,mkdirat,mknod,mknodat,unlink,unlinkat,rmdir,rename,renameat,renameat2,link,linkat,symlink,symlinkat,truncate,chmod,fchmodat,chown,lchown,fchownat,utimensat"

var (
	// onlyReads are opens that change nothing.
	onlyReads = regexp.MustCompile(`open(at)?\(.*O_RDONLY`)
	// named is a name in a call, and the directory that it is taken from, as strace -y tells both.
	named = regexp.MustCompile(`(?:(?:AT_FDCWD|\d+)<([^>]*)>, )?"([^"]*)"`)
)

// byPath are the calls that reach below one of dirs by a path from outside of their scratch
// directories: whoever may rename something on that path decides where they lead.
func byPath(lines []string, dirs ...string) (wrong []string) {
	for _, line := range lines {
		if onlyReads.MatchString(line) || strings.Contains(line, "resumed>") {
			continue
		}
		for _, m := range named.FindAllStringSubmatch(line, -1) {
			from, name := m[1], m[2]
			if !filepath.IsAbs(name) && from != "" || strings.HasPrefix(name, "/proc/self/fd/") {
				continue // from an open directory
			}
			for _, dir := range dirs {
				if strings.HasPrefix(name, dir) {
					wrong = append(wrong, line)
				}
			}
		}
	}
	return wrong
}

// TestNothingIsWrittenByAPath follows every probe, the servers of its Raft group included, with
// a second volume and servers in memory: once a scratch directory is open, nothing in it is made,
// written, renamed or removed by a path that leads there from outside.
func TestNothingIsWrittenByAPath(t *testing.T) {
	t.Parallel()
	slowtest.Long(t)
	for part := range parts {
		t.Run(strconv.Itoa(part), func(t *testing.T) {
			t.Parallel()
			dir, target, memory := programtest.Target(t), programtest.Target(t), programtest.Target(t)
			lines := trace(t, changing, "check", dir, "--profile", everyProbe(t, part), "--precondition", "--target", target, "--memory-dir", memory)
			for _, d := range []string{dir, target, memory} {
				if count(lines, `openat\(AT_FDCWD<`+regexp.QuoteMeta(d)+`/storebench-[^>]*>, .*O_CREAT`) == 0 {
					t.Errorf("nothing was written to %s", d)
				}
			}
			if wrong := byPath(lines, dir, target, memory); len(wrong) > 0 {
				t.Errorf("%d calls went by a path, such as\n%s", len(wrong), strings.Join(wrong[:min(20, len(wrong))], "\n"))
			}
		})
	}
}

// TestCommandsWriteByNoPath is the same for the other commands that write to a volume.
func TestCommandsWriteByNoPath(t *testing.T) {
	t.Parallel()
	slowtest.Long(t)
	store := programtest.Target(t)
	writeStore(t, store)
	left := programtest.Target(t)
	scratch, err := volume.CreateScratch(t.Context(), volume.Place{Path: left}, volume.Marker{RunID: "dead"})
	if err == nil {
		err = scratch.Release()
	}
	if err != nil {
		t.Fatal(err)
	}
	benched, planned, watched := programtest.Target(t), programtest.Target(t), programtest.Target(t)
	for name, test := range map[string]struct {
		dir     string
		command []string
	}{
		"bench":  {benched, []string{programtest.Path, "bench", benched, "--probe", "fsync", "--vary", "concurrency=1,2", "--duration", "8s"}},
		"plan":   {planned, []string{programtest.Path, "plan", planned, "--dimension", "rate", "--duration", "15s"}},
		"watch":  {watched, []string{"timeout", "--preserve-status", "-s", "INT", "10", programtest.Path, "monitor", watched, "--listen", "127.0.0.1:0"}},
		"doctor": {store, []string{programtest.Path, "doctor", "--store", store, "--probe", "10s"}},
		"clean":  {left, []string{programtest.Path, "clean", left}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lines := traceCommand(t, changing, test.command...)
			if count(lines, `unlinkat\(\d+<`+regexp.QuoteMeta(test.dir)+`[^>]*>, "storebench-`) == 0 {
				t.Errorf("no scratch directory was removed:\n%s", strings.Join(lines[max(0, len(lines)-20):], "\n"))
			}
			if wrong := byPath(lines, test.dir); len(wrong) > 0 {
				t.Errorf("%d calls went by a path, such as\n%s", len(wrong), strings.Join(wrong[:min(20, len(wrong))], "\n"))
			}
		})
	}
}
