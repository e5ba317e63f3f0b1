package logs

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/cmd/storebench/internal/oncall/finding"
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
