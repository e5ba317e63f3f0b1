package render

import (
	"fmt"

	"storebench/internal/measure"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/page"
)

// needsSentence is what a workload asks of a disk in one sentence: all of the time, and the most at once.
func needsSentence(r Report) string {
	n, atMost := r.Verdict.Needs, ""
	if n == nil || n.Always == nil {
		return "this run cannot tell what the workload asks of a disk"
	}
	for _, m := range r.Run.Measurements() {
		if m.Kind == measure.Demand && len(m.Warnings) > 0 { // with what the disk did for others
			atMost = "at most "
		}
	}
	said := fmt.Sprintf("this workload asks a disk for %s%s all of the time", atMost, workWords(*n.Always))
	if most := busiest(n); most.Reads+most.Writes > n.Always.Reads+n.Always.Writes {
		said += ", and " + workWords(most.Work) + " at times: " + most.Title
	}
	return said
}

// needsBeside is that sentence for a check. Most count only the worst moments, and consumers ask for more all of the time.
func needsBeside(r Report) string {
	n, w := r.Verdict.Needs, r.Run.Profile.Workload
	switch {
	case n != nil && n.Always != nil:
		return capital(needsSentence(r)) + "."
	case n == nil || busiest(n).Title == "":
		return ""
	}
	most, tried := busiest(n), statesTried(r.Run)
	steady := page.If(w.Consumers > 0, "%s writes a second all of the time for its consumers' states (on ext4%s), and besides for ",
		measure.Amount(float64(w.Consumers)*w.StateWrites(), measure.Count), page.If(tried != "", "; %s here", tried))
	return fmt.Sprintf("This workload asks a disk for %s%s at times: %s. storebench plan --requirements counts all of it.", steady, workWords(most.Work), most.Title)
}

// statesTried says for how many of the workload's consumers it was tried what they write; empty where that is all, or
// next to nothing.
func statesTried(run *results.Run) string {
	all, tried := run.Profile.Workload.Consumers, 0
	for _, s := range run.Steps {
		tried = max(tried, s.Busy)
	}
	switch {
	case tried >= all || len(run.Needless) > 0:
		return ""
	case tried == 0:
		return "not tried"
	}
	return fmt.Sprintf("tried for only %d of them", tried)
}

// busiest is the moment with the most reads and writes a second; the zero one where none has any.
func busiest(n *results.Need) (most results.Moment) {
	for _, m := range n.Moments {
		if m.Reads+m.Writes > most.Reads+most.Writes {
			most = m
		}
	}
	return most
}

// workWords are such as "446 writes a second and 4.1 MiB/s".
func workWords(w results.Work) string {
	reads := page.If(w.Reads >= 1, "%s reads and ", measure.Amount(w.Reads, measure.Count))
	return fmt.Sprintf("%s%s writes a second and %s", reads, measure.Amount(w.Writes, measure.Count), measure.Amount(w.Bytes, measure.BytesPerSecond))
}

// needParts are what the workload asks of a disk, beside what this volume gave, and the types of volume that are sold.
func needParts(n *results.Need) []page.Part {
	if n == nil {
		return nil
	}
	asks := page.Part{Title: "What this workload asks of a disk", Columns: []string{"when", "#reads", "#writes", "#flushes", "#bytes", "#this volume"}}
	if n.Always != nil {
		asks.Rows = append(asks.Rows, workRow("all of the time", *n.Always, ""))
	}
	for _, m := range n.Moments {
		if m.Within == 0 {
			asks.Rows = append(asks.Rows, workRow(m.Title, m.Work, measure.Figure(m.Gave, measure.BytesPerSecond)))
			continue
		}
		asks.Rows = append(asks.Rows, workRow(m.Title+", within "+measure.Amount(m.Within, measure.Seconds), m.Work, page.If(m.AtLeast, "over ")+measure.Figure(m.Took, measure.Seconds)))
	}
	for _, f := range n.Flushes {
		name := fmt.Sprintf("A flush, %s, within %s", f.Stat, measure.Amount(f.Bound, measure.Seconds))
		if f.Level == profiles.LevelWarn {
			name += " (else a warning)"
		}
		asks.Rows = append(asks.Rows, workRow(name, results.Work{}, measure.Figure(f.Took, measure.Seconds)))
	}
	asks.Rest = roomWords(n)
	if n.Always == nil {
		asks.Rest = "What it asks all of the time was not counted in this run: storebench plan --requirements does that."
		return []page.Part{asks}
	}
	sold := page.Part{
		Title: "Volumes that are sold, by their published limits", Columns: []string{"volume", "#enough from", "else"},
		Rest: "Hardly a vendor publishes how long a flush takes, so a volume that is enough here may still be too slow: run storebench check on it.",
	}
	for _, v := range n.Volumes {
		from := "no size"
		switch {
		case v.Any:
			from = "any size"
		case v.From > 0:
			from = measure.Grouped(v.From>>30) + " GiB" // not rounded: 4,096 GiB may be too small where 4,097 are enough
		}
		sold.Rows = append(sold.Rows, []string{v.Title, from, v.Short})
	}
	return []page.Part{asks, sold}
}

// roomWords say what it takes of a file system.
func roomWords(n *results.Need) string {
	switch {
	case n.Files == 0:
		return ""
	case n.Room > 0:
		return fmt.Sprintf("Room: %s, in %s files and directories.", measure.Size(n.Room).Human(), measure.Number(n.Files))
	}
	return fmt.Sprintf("Room: %s files and directories, and what it stores (--stored 200GB says how much that is).", measure.Number(n.Files))
}

// workRow has a figure for each thing that is asked at all.
func workRow(name string, w results.Work, volume string) []string {
	cell := func(x float64, unit measure.Unit) string { return page.If(x > 0, "%s", measure.Amount(x, unit)) }
	return []string{name, cell(w.Reads, measure.PerSecond), cell(w.Writes, measure.PerSecond), cell(w.Flushes, measure.PerSecond), cell(w.Bytes, measure.BytesPerSecond), volume}
}
