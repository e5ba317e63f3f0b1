package measure

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Lines are ordered by their rank within a round, then by duration.
func TestTopLogLines(t *testing.T) {
	logged := func(lines ...LogLine) Round {
		return Round{Context: Context{Log: lines}}
	}
	got := TopLogLines([]Round{
		logged(LogLine{Text: "a readloop", Seconds: 0.12}),
		logged(LogLine{Text: "a snapshot", Seconds: 2.553}, LogLine{Text: "second", Seconds: 9}),
		logged(),
		logged(LogLine{Text: "no quorum"}, LogLine{Text: "second too", Seconds: 1.5}),
	}, 3)
	want := []string{"a snapshot", "a readloop", "no quorum"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
