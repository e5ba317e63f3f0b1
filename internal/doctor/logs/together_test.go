package logs

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/results"
)

// TestOneStream: servers whose lines stand in one stream without a name before them are judged as from a file for each.
func TestOneStream(t *testing.T) {
	apart := map[string][]string{}
	var joined, inTurn []string
	for i, name := range []string{"n0", "n1", "n2"} {
		lines := banner(time.Duration(i)*sec/10, name, "2.15.3")
		if name == "n1" {
			lines = append(lines, at(5*sec, "[ERR] JetStream failed to store a msg on stream 'A > S': write /data/jetstream/A/streams/S/msgs/1.blk: input/output error"))
		}
		apart[name] = append(lines, at(9*sec, "[INF] JetStream cluster new metadata leader: n0"))
		for _, line := range apart[name] {
			joined, inTurn = append(joined, line), append(inTurn, fmt.Sprint("[", i+1, line[len("[7"):]))
		}
	}
	slices.SortStableFunc(inTurn, func(a, b string) int { return strings.Compare(a[4:30], b[4:30]) })
	for _, lines := range [][]string{joined, inTurn} {
		if got, want := diagnose(t, map[string][]string{"all": lines}), diagnose(t, apart); !got.Same(want) || len(got.Nodes) != 3 {
			t.Errorf("%+v on %+v", got.Findings, got.Nodes)
		}
	}
	f := diagnose(t, map[string][]string{"all": append(inTurn, "panic: oops")}).Findings
	if i := slices.IndexFunc(f, func(f *finding.Finding) bool { return f.Is(finding.Crash) }); i < 0 || !slices.Equal(f[i].Nodes, []string{"all"}) {
		t.Errorf("a crash names no process, and is put down to one: %+v", f)
	}
}

// TestOneServer: the lives of one server stay together, whatever they are called, and the last one tells where it stores.
func TestOneServer(t *testing.T) {
	lives := func(name string) (lines []string) {
		for i := range 6 {
			after := time.Duration(i) * 20 * sec
			lines = append(append(lines, banner(after, fmt.Sprintf(name, i), "2.15.3")...), at(after+sec, `[INF]   Store Directory: "/v%d/jetstream"`, i))
		}
		return lines
	}
	const id, quiet = "N%055d", "[INF] Reloaded server configuration"
	second := append(banner(5*sec, fmt.Sprintf(id, 9), "2.15.3"), at(9*sec, quiet))
	for i, line := range second[:len(second)-1] {
		second[i] = "[8" + line[len("[7"):]
	}
	for what, lines := range map[string][]string{
		"without a name, and once started twice": slices.Insert(lives(id), 6, second...),
		"renamed, and an older file follows":     append(lives("n%d"), at(-time.Hour, quiet)),
	} {
		d := diagnose(t, map[string][]string{"all": append(lines, at(time.Hour, "[ERR] JetStream out of File resources, will be DISABLED"))})
		if steps := fmt.Sprint(d.Findings[0].Now); len(d.Nodes) != 1 || !strings.Contains(steps, "/v5") {
			t.Errorf("%s: %s on %+v", what, steps, d.Nodes)
		}
	}
}

// TestNamesInOneStream: two servers of one name, and one server of two names, have lost no volume.
func TestNamesInOneStream(t *testing.T) {
	anew := func(after time.Duration, name string, more ...string) []string {
		lines := banner(after, name, "2.15.3")
		lines[3] = at(after, "[INF] JetStream cluster bootstrapping")
		return append(lines, more...)
	}
	led := at(40*sec, "[INF] JetStream cluster new metadata leader: n0")
	twin := at(9*sec, `[ERR] 10.0.0.2:6222 - rid:7 - Remote server has a duplicate name: "n1"`)
	stop := []string{at(20*sec, "[INF] Initiating Shutdown..."), at(20*sec, "[INF] Server Exiting..")}
	for want, lines := range map[*finding.About][]string{
		finding.DuplicateName: slices.Concat(anew(0, "n0", led), anew(sec, "n1", twin), anew(2*sec, "n1", twin)),
		finding.Renamed:       slices.Concat(anew(0, "n0", led), anew(sec, "n1", stop...), banner(25*sec, "other", "2.15.3")),
		finding.EmptyVolume:   slices.Concat(anew(0, "n0", led), anew(sec, "n1", stop...), anew(25*sec, "n1", led)),
	} {
		if f := diagnose(t, map[string][]string{"all": lines}).Findings; len(f) == 0 || !f[0].Is(want) {
			t.Errorf("%+v, want %s", f, want.Name)
		}
	}
}

// TestTailsInOneStream: the end of one server's log is no earlier life of the server whose start follows.
func TestTailsInOneStream(t *testing.T) {
	const quiet = "[INF] Reloaded server configuration"
	tail, fresh := []string{at(0, quiet), at(40*sec, quiet)}, banner(20*sec, "n1", "2.15.3")
	for what, tt := range map[string]struct {
		lines []string
		nodes int
	}{
		"cat":                 {slices.Concat(tail, fresh), 2},
		"tail":                {slices.Concat([]string{"==> a.log <=="}, tail[:1], []string{"", "==> b.log <=="}, fresh), 2},
		"the newer one first": {slices.Concat(tail[1:], []string{at(20*sec-sec/2, quiet)}, fresh), 1},
	} {
		if d := diagnose(t, map[string][]string{"all": tt.lines}); len(d.Findings) > 0 || len(d.Nodes) != tt.nodes {
			t.Errorf("%s: %+v on %+v", what, d.Findings, d.Nodes)
		}
	}
}

// TestMixedStarts: where nothing tells several servers apart, none is said to have lost its volume or to start again and again.
func TestMixedStarts(t *testing.T) {
	for _, found := range []string{"bootstrapping", "recovering state"} {
		var lines []string
		for i := range 3 {
			after := time.Duration(i) * sec
			lines = append(lines, banner(after, fmt.Sprint("n", i), "2.15.3")...)
			lines[len(lines)-len(banner(0, "", ""))+3] = at(after, "[INF] JetStream cluster %s", found)
		}
		if d := diagnose(t, map[string][]string{"all": lines}); d.Verdict != results.Inconclusive || !strings.Contains(d.Findings[0].What, "do not tell them apart") {
			t.Errorf("%s: %v, %+v", found, d.Verdict, d.Findings)
		}
	}
}

// TestSpareRoute: a route that breaks while two servers make their pool is a spare one, also in an excerpt.
func TestSpareRoute(t *testing.T) {
	const route = "[INF] 10.0.0.2:6222 - rid:%d - "
	for made, warns := range map[int]bool{2: true, 5: false} {
		var lines []string
		for i := range made {
			lines = append(lines, at(time.Duration(i)*sec/10, route+"Route connection created", i))
		}
		lines = slices.Insert(lines, 1, at(sec/20, route+"Router connection closed: Read Error", 0))
		if d := diagnose(t, map[string][]string{"n0": lines}); (d.Verdict != results.Pass) != warns {
			t.Errorf("%d routes: %v, %+v", made, d.Verdict, d.Findings)
		}
	}
}

// TestNewOrEmptied: where no earlier start is shown, the first sentence says that the server may be new.
func TestNewOrEmptied(t *testing.T) {
	anew := banner(sec, "n1", "2.15.3")
	anew[3] = at(sec, "[INF] JetStream cluster bootstrapping")
	if f := diagnose(t, map[string][]string{"n0": banner(0, "n0", "2.15.3"), "n1": anew}).Findings; len(f) == 0 || !strings.Contains(f[0].What, "it is new in the cluster") {
		t.Errorf("%+v", f)
	}
}
