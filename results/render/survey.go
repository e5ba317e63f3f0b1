package render

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/internal/page/html"
	"storebench/results"
	"storebench/results/compare"
	"storebench/results/measure"
)

// Survey is volumes side by side, and how a person wants to read it.
type Survey struct {
	*compare.Survey
	// Link is where the report of a run is, "" where there is none; nil without any.
	Link func(run compare.RankedRun) string
}

func surveyText(w io.Writer, s Survey) error     { return surveyPage(s).Open().Text(w) }
func surveyMarkdown(w io.Writer, s Survey) error { return surveyPage(s).Markdown(w) }
func surveyHTML(w io.Writer, s Survey) error     { return surveyPage(s).HTML(w) }

// surveyPage names the volume to take first, and ranks the volumes of each workload.
func surveyPage(s Survey) page.Page {
	best := s.Workloads[0].Volumes[0]
	status := best.Verdict.Status
	if !best.Sustains() {
		status = max(results.Inconclusive, status)
	}
	p := page.Page{Command: "compare", Status: status.String(), Lines: s.answer()}
	if p.Lines[0].Name == takeWord {
		p.Quote, p.Lines[0].Value, _ = strings.Cut(p.Lines[0].Value, ": ")
	}
	for _, w := range s.Workloads {
		p.Parts = append(p.Parts, s.ranking(w), s.links(w))
		for _, t := range []page.Part{topicTable(s.By, w.Volumes), latencyTable(s.By, w.Volumes), gaveTable(s.By, w.Volumes)} {
			t.Title, t.Folded = w.Profile+": "+t.Title, true
			p.Parts = append(p.Parts, t)
		}
	}
	p.Parts = append(p.Parts, page.Items("Could not be read", s.Unread...), page.Items("Notes", append(s.Notes, surveyNote)...))
	return p
}

// The first words of an answer.
const (
	takeWord = "TAKE"
	noneWord = "NONE"
)

// mostLines is the length of the answer, so that it is on the first screen.
const mostLines = 12

// mostNamed is how many volumes besides the best an answer names for a workload.
const mostNamed = 3

// answer names the best volume for each workload first, then others that carry it, and those that do not.
func (s Survey) answer() (lines page.Lines) {
	for _, w := range s.Workloads {
		for i, v := range w.Volumes[:min(len(w.Volumes), mostNamed+1)] {
			word := "or"
			switch {
			case v.Verdict.Status == results.Fail:
				word = "not"
			case !v.Sustains():
				word = "open"
			}
			switch {
			case i == 0 && v.Sustains():
				lines.Add(takeWord, s.told(v, " on "+w.Profile))
				continue
			case i == 0:
				lines.Add(noneWord, "no volume is shown to carry what "+w.Profile+" asks")
			}
			lines.Add(word, s.told(v, ""))
		}
	}
	for len(lines.Text()) >= mostLines { // many workloads: the parts have all
		lines = lines[:len(lines)-1]
	}
	lines.Add("found", surveySentence(s))
	return lines
}

// told is a volume with its headroom on a profile, or what it does not hold.
func (s Survey) told(v compare.Volume, on string) string {
	words := volumeName(s.By, v.Labels) + ": "
	if fails := failsWords(v); fails != "" {
		return words + fails
	}
	return words + strings.TrimSpace(times(v.Headroom)+on+" ("+v.Middle().Tightest+")")
}

// ranking is a row a volume, the best first.
func (s Survey) ranking(w compare.Ranking) page.Part {
	p := page.Part{
		Title:   w.Profile,
		Text:    workload(w.Workload) + ", sync " + w.Workload.Sync + page.If(w.Workload.Cipher != "none", ", cipher %s", w.Workload.Cipher) + page.If(len(w.Slots) > 0, ", max_concurrent_io %s", joinInts(w.Slots)),
		Columns: []string{strings.Join(s.By, ", "), "verdict", "#headroom", "closest limit"},
	}
	for _, v := range w.Volumes {
		row := []string{volumeName(s.By, v.Labels), strings.ToLower(verdictWord(v.Verdict)), times(v.Headroom), cmp.Or(failsWords(v), v.Middle().Tightest)}
		reach := math.NaN()
		if v.Headroom != nil {
			reach = *v.Headroom
		} else if v.Verdict.Status == results.Fail {
			reach = 0
		}
		p.Rows, p.Marks, p.Headroom = append(p.Rows, row), append(p.Marks, v.Verdict.Status.String()), append(p.Headroom, reach)
	}
	return p
}

// htmlReports are the links to the reports of a volume's runs.
type htmlReports struct {
	Volume string
	Runs   []htmlRun
}

type htmlRun struct{ Title, Link string }

// links are where the reports of runs are.
func (s Survey) links(w compare.Ranking) page.Part {
	if s.Link == nil {
		return page.Part{}
	}
	var all []htmlReports
	for _, v := range w.Volumes {
		one := htmlReports{Volume: volumeName(s.By, v.Labels)}
		for _, run := range v.Runs {
			one.Runs = append(one.Runs, htmlRun{Title: run.ID + ": " + run.Status.String(), Link: s.Link(run)})
		}
		all = append(all, one)
	}
	return page.Part{Title: w.Profile + ": reports of the runs", Folded: true, Figure: html.Figure{Template: "reports", Data: all}}
}

// volumeName are the values of a volume's labels.
func volumeName(by []string, labels map[string]string) string {
	var values []string
	for _, name := range by {
		if labels[name] != "" {
			values = append(values, labels[name])
		}
	}
	return cmp.Or(strings.Join(values, " "), "(no label)")
}

// failsWords say why a volume does not hold; empty where it does.
func failsWords(v compare.Volume) string {
	switch {
	case v.Sustains():
		return ""
	case v.Verdict.Status == results.Incomplete || len(v.Verdict.Problems()) == 0:
		return "not all thresholds were evaluated"
	}
	worst := v.Verdict.Problems()[0]
	words := statusWord(worst) + ": " + titleOf(worst)
	if worst.Cause != nil {
		words += " (" + string(worst.Cause.Name) + ")"
	}
	return words
}

// times writes a headroom.
func times(x *float64) string { return margin(results.Finding{Headroom: x}) }

// headroomSpread is the headroom of the worst and of the best run, where there are several.
func headroomSpread(v compare.Volume) string {
	var all []float64
	for _, run := range v.Runs {
		if run.Headroom != nil {
			all = append(all, *run.Headroom)
		}
	}
	if len(v.Runs) < 2 || len(all) == 0 {
		return ""
	}
	least, most := slices.Min(all), slices.Max(all)
	if times(&least) == times(&most) {
		return times(&least)
	}
	return times(&least) + " to " + times(&most)
}

// surveyTable is a table of what each volume has to say under names: a row a name, a column a volume, in the order of
// the ranking. A volume that has nothing under a name gets a dash.
func surveyTable(title string, by []string, volumes []compare.Volume, of func(compare.Volume) (names, cells []string)) page.Part {
	p := page.Part{Title: title, Columns: []string{""}}
	rows := map[string]int{}
	for i, v := range volumes {
		p.Columns = append(p.Columns, "#"+volumeName(by, v.Labels))
		names, cells := of(v)
		for n, name := range names {
			at, known := rows[name]
			if !known {
				at, rows[name] = len(p.Rows), len(p.Rows)
				p.Rows = append(p.Rows, append([]string{name}, slices.Repeat([]string{"–"}, len(volumes))...))
			}
			p.Rows[at][i+1] = cells[n]
		}
	}
	return p
}

// topicTable is the worst status of each part of a server, and its headroom.
func topicTable(by []string, volumes []compare.Volume) page.Part {
	return surveyTable("limits, with the least headroom", by, volumes, func(v compare.Volume) (names, cells []string) {
		names, cells = append(names, "runs, and the headroom of each"), append(cells, strings.TrimSuffix(fmt.Sprint(len(v.Runs), ": ", headroomSpread(v)), ": "))
		limits := slices.DeleteFunc(slices.Clone(v.Verdict.Findings), func(f results.Finding) bool { return f.Limit == nil })
		for _, topic := range results.GroupBy(limits, func(f results.Finding) string { return f.Topic }) {
			worst := slices.MinFunc(topic, results.BySeverity)
			names, cells = append(names, worst.Topic), append(cells, strings.TrimSpace(worst.Status.String()+" "+margin(worst)))
		}
		return names, cells
	})
}

// latencyTable is the p99 of each latency that a limit is about, with those of single runs.
func latencyTable(by []string, volumes []compare.Volume) page.Part {
	return surveyTable("p99 [of single runs]", by, volumes, func(v compare.Volume) (names, cells []string) {
		for _, l := range v.Latencies {
			cell := figure(l.P99, measure.Seconds)
			if len(v.Runs) > 1 {
				cell += " " + bracketed(span(l.Least, l.Most, measure.Seconds))
			}
			names, cells = append(names, l.Name), append(cells, strings.TrimSpace(cell))
		}
		return names, cells
	})
}

func gaveTable(by []string, volumes []compare.Volume) page.Part {
	return surveyTable("what the volumes gave", by, volumes, func(v compare.Volume) (names, cells []string) {
		for _, c := range v.Verdict.KeyMetrics {
			names, cells = append(names, c.Title), append(cells, carried(c))
		}
		return names, cells
	})
}

// surveySentence says what a survey found, in one sentence.
func surveySentence(s Survey) string {
	volumes, runs, carry := 0, 0, 0
	for _, w := range s.Workloads {
		for _, v := range w.Volumes {
			volumes, runs = volumes+1, runs+len(v.Runs)
			if v.Sustains() {
				carry++
			}
		}
	}
	return fmt.Sprintf("%d of %s carry what was asked (%s, %s)", carry, measure.Counted(volumes, "volume"), measure.Counted(runs, "run"), measure.Counted(len(s.Workloads), "workload"))
}

// surveyNote says how a survey is to be read.
const surveyNote = "Volumes that carry what was asked stand first, then those of which that is not known, then those that fail; each by headroom: " +
	"how many times over the tightest limit is kept that can fail a volume, in the middle one of the runs. The verdict is that of the rounds of all runs together."
