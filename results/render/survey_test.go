package render

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"storebench/results"
	"storebench/results/compare"
)

// surveyed is a survey with all that one can tell: volumes with one run and with several, one
// that fails, text that means something to a format, and a
// file that could not be read.
func surveyed(t testing.TB) Survey {
	t.Helper()
	var sources []compare.Source
	add := func(run *results.Run, class, node string) {
		run.ID = fmt.Sprintf("20260401T120000Z-%04d", len(sources))
		run.Labels = map[string]string{"class": class, "node": node}
		sources = append(sources, compare.Source{File: "runs/" + run.ID + ".json", Run: run})
	}
	like := func(times, number int) *results.Run {
		run := healthy(t)
		for _, step := range run.Steps {
			for i := range step.Measurements {
				step.Measurements[i].Rounds = slower(step.Measurements[i].Rounds, times, number)
			}
		}
		return run
	}
	for i, times := range []int{1, 1, 1, 1, 1, 9} {
		add(like(times, i), "gp3", fmt.Sprintf("worker-%d", i+1))
	}
	add(like(1, 20), "gp3", "worker-1")
	add(sick(t), "=cmd|' /C calc'!A0", "<b>*worker*</b>\x1b[31m")
	s, err := compare.NewSurvey(results.Tool{Name: "storebench", Version: "1.2.3", NATSServer: "2.15.2"}, sources, []string{"class", "node", "zone"})
	if err != nil {
		t.Fatal(err)
	}
	s.Unread = []string{"runs/old.json: not a readable run document: its schema is 1"}
	return Survey{Survey: s, Link: func(run compare.RankedRun) string { return "reports/" + run.ID + ".html" }}
}

// TestSurveyGolden compares the survey in every format that tells one with the file that a
// person has looked at.
func TestSurveyGolden(t *testing.T) {
	names := SurveyNames()
	for _, want := range []string{"html", "json", "markdown", "text"} {
		if !slices.Contains(names, want) {
			t.Errorf("no survey as %s", want)
		}
	}
	for _, name := range names {
		format, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		if err := format.Survey(&out, surveyed(t)); err != nil {
			t.Fatal(err)
		}
		bad := []string{"NaN", "Inf", "%!", "<nil>", "\x1b"}
		if name == "html" || name == "markdown" {
			bad = append(bad, "<b>*worker")
		}
		for _, text := range bad {
			if bytes.Contains(out.Bytes(), []byte(text)) {
				t.Errorf("%s: %q is in it", name, text)
			}
		}
		compareGolden(t, "survey"+extension(format), out.Bytes())
	}
}

func TestSurveyWidth(t *testing.T) {
	var out bytes.Buffer
	if err := surveyText(&out, surveyed(t)); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(out.String()) {
		if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > 130 {
			t.Errorf("%d columns: %s", n, line)
		}
	}
}

// TestSurveyAnswer: the first word is TAKE only where a volume is shown to carry what was asked.
func TestSurveyAnswer(t *testing.T) {
	for _, tt := range []struct {
		first func(testing.TB) *results.Run
		want  string // the words of the answer
	}{
		{healthy, "pass: TAKE not found"},
		{sick, "fail: NONE not not found"},
	} {
		var sources []compare.Source
		for i, run := range []*results.Run{tt.first(t), sick(t)} {
			run.ID, run.Labels = fmt.Sprint(i), map[string]string{"class": string(rune('a' + i))}
			sources = append(sources, compare.Source{File: run.ID, Run: run})
		}
		s, err := compare.NewSurvey(results.Tool{}, sources, []string{"class"})
		if err != nil {
			t.Fatal(err)
		}
		p := surveyPage(Survey{Survey: s})
		got := p.Status + ":"
		for _, line := range p.Lines {
			got += " " + line.Name
		}
		if got != tt.want {
			t.Errorf("%s, want %s", got, tt.want)
		}
	}
}

// TestSurveyIsNoRun shows that a survey is not taken for a run.
func TestSurveyIsNoRun(t *testing.T) {
	var out bytes.Buffer
	if err := surveyJSON(&out, surveyed(t)); err != nil {
		t.Fatal(err)
	}
	if !json.Valid(out.Bytes()) {
		t.Error("it is no JSON")
	}
	if _, err := results.Read("survey.json", &out); !errors.Is(err, results.ErrDocument) {
		t.Errorf("it reads as a run: %v", err)
	}
}
