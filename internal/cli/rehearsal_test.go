package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/command"
	"storebench/internal/results"
)

var rehearsalSample = inRepository("docs/samples/rehearsal.json.zst")

// changedRehearsal returns the path of a copy of the sample, whose rehearsal has been changed.
func changedRehearsal(t *testing.T, change func(rehearsal, replacement jsonObject)) string {
	file := savedObject(t, rehearsalSample)
	rehearsal := file["check"].(jsonObject)["rehearsal"].(jsonObject)
	change(rehearsal, rehearsal["phases"].([]any)[3].(jsonObject))
	return saveObject(t, file)
}

func TestPlanStartsFromTheRehearsal(t *testing.T) {
	t.Parallel()
	killed := changedRehearsal(t, func(_, replacement jsonObject) { replacement["out_of_memory"] = []any{1} })
	fast := changedRehearsal(t, func(rehearsal, replacement jsonObject) {
		replacement["acks"] = rehearsal["phases"].([]any)[0].(jsonObject)["acks"]
	})
	for _, tt := range []struct {
		args []string
		want results.Status
	}{
		{[]string{rehearsalSample}, results.Warn},
		{[]string{fast}, results.Pass},
		{[]string{fast, "--rate", "9"}, results.Pass},
		{[]string{fast, "--rate", "8000", "--stored", "100GB"}, results.Fail},
		{[]string{killed}, results.Fail},
		{[]string{killed, "--rate", "9"}, results.Fail},
		{[]string{killed, "--rate", "4"}, results.Inconclusive},
		{[]string{killed, "--memory-limit", "8GiB"}, results.Inconclusive},
	} {
		if got := judgementOf(t, append([]string{"plan"}, tt.args...)...); got.Verdict != tt.want {
			t.Errorf("%v: %v (%s), want %v", tt.args, got.Verdict, got.Cause, tt.want)
		}
	}
}

func TestDamagedRehearsalIsReported(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(rehearsal, replacement jsonObject){
		"no acks":        func(r, p jsonObject) { r["acks"], p["acks"] = nil, nil },
		"no hosts":       func(r, p jsonObject) { r["hosts"], p["leaders_lost"] = nil, 1 },
		"no phases":      func(r, _ jsonObject) { r["phases"] = nil },
		"no replicas":    func(r, _ jsonObject) { r["verification"] = jsonObject{"acked": 1} },
		"another server": func(r, p jsonObject) { r["target"], p["out_of_memory"] = 9, []any{-1} },
		"another time":   func(_, p jsonObject) { p["from_seconds"], p["to_seconds"], p["timed_out"] = 1e9, -5, true },
	} {
		page := filepath.Join(t.TempDir(), "page.html")
		out, err := executeRoot(t, "report", changedRehearsal(t, change), "-v", "--fail-on", "warn", "-o", page)
		if code := command.ExitCode(err); code != command.ExitFail && code != command.ExitInconclusive || strings.Contains(out, "NaN") {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
