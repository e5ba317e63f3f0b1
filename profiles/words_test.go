package profiles

import (
	"slices"
	"testing"
)

func TestPublicWords(t *testing.T) {
	raft, err := Load("raft")
	if err != nil {
		t.Fatal(err)
	}
	same, other, unknown := raft.Limits[0], raft.Limits[0], parsedLimit(t, "fsync.mine p50 < 1s")
	named := parsedLimit(t, "block-write.store{step=block-write-max} rate > 1000/s")
	named.Level = LevelFail
	rate := raft.Limits[slices.IndexFunc(raft.Limits, func(l Limit) bool { return l.Labels["step"] == "block-write-max" })]
	same.Title, same.Why = "ours", "acme wants it"
	other.Title, other.Why, other.Bound = "ours", "acme wants it", 2*other.Bound
	unknown.Title, unknown.Why = "ours", "acme wants it"
	for _, tc := range []struct {
		name      string
		limit     Limit
		why, text string
	}{
		{"the same limit", same, raft.Limits[0].Why, same.String()},
		{"another bound", other, "", other.String()},
		{"with its metric named", named, rate.Why, named.String()},
		{"one that no profile has", unknown, "", unknown.String()},
	} {
		if got := tc.limit.InPublicWords(); got.Title != "" || got.Why != tc.why || got.Text != tc.text {
			t.Errorf("%s: %+v", tc.name, got)
		}
	}
	mine, err := ParseFigure("fsync.mine p50")
	if err != nil {
		t.Fatal(err)
	}
	mine.Title = "ours"
	if got := mine.InPublicWords().Title; got != "fsync.mine p50" {
		t.Errorf("a figure that no profile has: %q", got)
	}
	figure := raft.Figures[0]
	figure.Title = "ours"
	if got := figure.InPublicWords().Title; got != raft.Figures[0].Title {
		t.Errorf("a figure of raft: %q", got)
	}
}

func parsedLimit(t *testing.T, text string) Limit {
	t.Helper()
	l, err := ParseLimit(text)
	if err != nil {
		t.Fatal(err)
	}
	return l
}
