package serverlog

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write testdata/lines.txt anew, from the versions that its first line names")

// listFile has every warning and error that nats-server's source logs, and each other line that a rule is of:
// a letter for the level, a mark for each version that has it, who says it, its format, and what it is taken for.
const listFile = "testdata/lines.txt"

// list is what that file holds.
type list struct {
	versions []string
	marks    map[logLine]string // an x for each version that has the line, else a dot
}

var speakers = []string{server: "server", connection: "connection", store: "store", raft: "raft"}

func readList(t *testing.T) list {
	t.Helper()
	text, err := os.ReadFile(listFile)
	if err != nil {
		t.Fatal(err)
	}
	l := list{marks: map[logLine]string{}}
	for line := range strings.Lines(string(text)) {
		if versions, ok := strings.CutPrefix(line, "# versions: "); ok {
			l.versions = strings.Fields(versions)
		}
		if line[0] == '#' {
			continue
		}
		f := strings.SplitN(line, " ", 4)
		format, err := strconv.QuotedPrefix(f[3])
		if err == nil {
			format, err = strconv.Unquote(format)
		}
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		l.marks[logLine{levelOf(f[0]), speaker(slices.Index(speakers, f[2])), format}] = f[1]
	}
	return l
}

// has says whether a version logs a line.
func (l list) has(version string, line logLine) bool {
	marks := l.marks[line]
	return marks != "" && marks[slices.Index(l.versions, version)] == 'x'
}

// newest is the newest version that has a line, empty where the last one of all does.
func (l list) newest(line logLine) string {
	i := strings.LastIndexByte(l.marks[line], 'x')
	if i == len(l.versions)-1 {
		return ""
	}
	return l.versions[i]
}

// asked says whether a line is one that a rule must be for, or is for. Of one without words nobody knows what it says.
func (line logLine) asked() bool {
	e, _ := line.meaning()
	unsaid := line.format == "" || line.format[0] == '%' && strings.Trim(line.format, "%sv- ") == ""
	return !unsaid && (line.level >= Warning || e.Kind != Other)
}

// meaning is what a line is taken for, with words in the place of its verbs.
func (line logLine) meaning() (e Event, text string) {
	before := map[speaker]string{connection: "10.0.0.7:6222 - rid:7 - ", store: "Filestore [S] ", raft: "RAFT [a - G] "}[line.by]
	for _, s := range []string{"x", "7", "1.00 GB", "3s", "Router"} {
		for _, v := range []string{"x", "3s"} {
			text = before + strings.NewReplacer("%s", s, "%v", v, "%+v", "{}", "%T", "x", "%d", "7", "%q", `"x"`, "%t", "true", "%.3f", "1.000", "%%", "%").Replace(line.format)
			e = Event{Level: line.level, Kind: Other}
			if e.classify(text, true); e.Kind != Other && e.Kind != Died && e.Kind != NotStorage {
				return e, text
			}
		}
	}
	return e, text
}

// TestList holds the list against the source of the nats-server that go.mod names; with -update it is written
// anew from the module cache, which must have each listed version (go mod download).
func TestList(t *testing.T) {
	dir, err := natsDir()
	if err != nil {
		t.Fatal(err)
	}
	module, current, _ := strings.Cut(dir, "@")
	l := readList(t)
	if *update {
		writeList(t, module, l.versions)
		l = readList(t)
	}
	if !slices.Contains(l.versions, current) {
		t.Fatalf("%s lacks %s, which this is built with: add that to its versions, then run go test -update", listFile, current)
	}
	lines, err := readSource(dir)
	if err != nil {
		t.Fatal(err)
	}
	for line := range lines {
		if line.asked() && !l.has(current, line) {
			t.Errorf("%s lacks %q", listFile, line.format)
		}
	}
	for line := range l.marks {
		if l.has(current, line) && !lines[line] {
			t.Errorf("%s does not log %q", current, line.format)
		}
	}
}

func writeList(t *testing.T, module string, versions []string) {
	all := map[logLine][]byte{}
	for i, version := range versions {
		lines, err := readSource(module + "@" + version)
		if err != nil {
			t.Fatal(err)
		}
		for line := range lines {
			if !line.asked() {
				continue
			}
			if all[line] == nil {
				all[line] = []byte(strings.Repeat(".", len(versions)))
			}
			all[line][i] = 'x'
		}
	}
	var rows []string
	for line, marks := range all {
		e, _ := line.meaning()
		rows = append(rows, fmt.Sprintf("%s %s %s %q %s\n", line.level, marks, speakers[line.by], line.format, e.Kind))
	}
	slices.Sort(rows)
	head := "# Written by go test -update from the source of these versions of nats-server.\n# versions: " + strings.Join(versions, " ") + "\n"
	if err := os.WriteFile(listFile, []byte(head+strings.Join(rows, "")), 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestEveryLineHasAMeaning: what nats-server warns of is known, or named as harmless, in all versions of the list.
func TestEveryLineHasAMeaning(t *testing.T) {
	kinds := map[Kind]int{}
	for line := range readList(t).marks {
		e, text := line.meaning()
		kinds[e.Kind]++
		if e.Kind == Other {
			t.Errorf("nobody knows what this means: [%s] %s", line.level, text)
		}
		if line.level == Fatal { // which shows whose it is where no other line does
			if err := (Parser{}).Read(strings.NewReader("[pod/nats-0/nats] [7] [FTL] "+text), func(e Event) {
				if e.Foreign {
					t.Errorf("%q is taken for another program's", text)
				}
			}); err != nil {
				t.Error(err)
			}
		}
	}
	t.Logf("%d lines, of which %d are harmless and %d of no storage", len(readList(t).marks), kinds[Harmless], kinds[NotStorage])
}

// TestReadSource finds a line however a nats-server's source logs it.
func TestReadSource(t *testing.T) {
	const source = `package server
const refused = "refused %q"
func (s *Server) a(err error) {
	s.Warnf("one: %v", err)
	c.Errorf("two " + "and a half")
	fs.warn("three")
	n.error("four")
	s.RateLimitWarnf(refused, err)
	lerr := fmt.Errorf("five > %s", err)
	mset.srv.RateLimitWarnf("%s", lerr.Error())
	warnf("six")
	s.Debugf("not asked for")
}
func (s *Server) Warnf(format string, v ...any) { s.log.Warnf(format, v...) }
`
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "server"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "server", "a.go"), []byte(source), 0o644); err != nil {
		t.Fatal(err)
	}
	got, err := readSource(dir)
	if err != nil {
		t.Fatal(err)
	}
	want := map[logLine]bool{
		{Warning, server, "one: %v"}: true, {Error, connection, "two and a half"}: true, {Warning, store, "three"}: true, {Error, raft, "four"}: true,
		{Warning, server, "refused %q"}: true, {Warning, server, "five > %s"}: true, {Warning, server, "six"}: true, {Debug, server, "not asked for"}: true,
	}
	if !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if e, _ := (logLine{Warning, server, "one: %v"}).meaning(); e.Kind != Other {
		t.Errorf("a new line is taken for %s", e.Kind)
	}
}
