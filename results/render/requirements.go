package render

import (
	"fmt"

	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// needsSentence is what a workload asks of a disk in one sentence: all of the time, and the most at once.
func needsSentence(r Report) string {
	n, atMost := r.Verdict.Requirements, ""
	if n == nil || n.Sustained == nil {
		return "This run cannot tell what the workload requires of a disk."
	}
	for _, m := range r.Run.Measurements() {
		if m.Kind == measure.Demand && len(m.Warnings) > 0 { // with what the disk did for others
			atMost = "at most "
		}
	}
	iops, peak := n.Sustained.Reads+n.Sustained.Writes, ""
	for _, b := range n.Bursts {
		if b.Reads+b.Writes > iops {
			iops, peak = b.Reads+b.Writes, ", and "+workWords(b.IORate)+" at peak: "+b.Title
		}
	}
	return fmt.Sprintf("This workload requires %s%s sustained%s.", atMost, workWords(*n.Sustained), peak)
}

// workWords are such as "446 write IOPS and 4.1 MiB/s".
func workWords(w results.IORate) string {
	reads := page.If(w.Reads >= 1, "%s read IOPS, ", measure.FormatValue(w.Reads, measure.Count))
	return fmt.Sprintf("%s%s write IOPS and %s", reads, measure.FormatValue(w.Writes, measure.Count), measure.FormatValue(w.Bytes, measure.BytesPerSecond))
}

// needParts are what the workload asks of a disk, beside what this volume gave, and the types of volume that are sold.
func needParts(n *results.Requirements) []page.Part {
	if n == nil {
		return nil
	}
	asks := page.Part{Title: "Disk requirements", Columns: []string{"when", "#reads", "#writes", "#device flushes", "#bytes", "#this volume"}}
	if n.Sustained != nil {
		asks.Rows = append(asks.Rows, workRow("sustained", *n.Sustained, ""))
	}
	for _, m := range n.Bursts {
		if m.Within == 0 {
			asks.Rows = append(asks.Rows, workRow(m.Title, m.IORate, measure.FormatFixed(m.Measured, measure.BytesPerSecond)))
			continue
		}
		asks.Rows = append(asks.Rows, workRow(m.Title+", within "+measure.FormatValue(m.Within, measure.Seconds), m.IORate, page.If(m.AtLeast, "over ")+measure.FormatFixed(m.Took, measure.Seconds)))
	}
	for _, f := range n.Fsyncs {
		name := fmt.Sprintf("fsync %s, within %s", f.Stat, measure.FormatValue(f.Bound, measure.Seconds))
		if f.Level == profiles.LevelWarn {
			name += " (else a warning)"
		}
		asks.Rows = append(asks.Rows, workRow(name, results.IORate{}, measure.FormatFixed(f.Took, measure.Seconds)))
	}
	asks.Rest = roomWords(n)
	if n.Sustained == nil {
		asks.Rest = "Sustained requirements were not measured in this run: use storebench plan --requirements."
		return []page.Part{asks}
	}
	sold := page.Part{
		Title: "Cloud volume types, by their published limits", Columns: []string{"volume", "#enough from", "else"},
		Rest: "Few vendors publish fsync latency, so a volume that suffices here may still be too slow: run storebench check on it.",
	}
	for _, v := range n.Volumes {
		from := "no size"
		switch {
		case v.Any:
			from = "any size"
		case v.From > 0:
			from = measure.Comma(v.From>>30) + " GiB" // not rounded: 4,096 GiB may be too small where 4,097 are enough
		}
		sold.Rows = append(sold.Rows, []string{v.Title, from, v.Short})
	}
	return []page.Part{asks, sold}
}

// roomWords say what it takes of a file system.
func roomWords(n *results.Requirements) string {
	switch {
	case n.Files == 0:
		return ""
	case n.Bytes > 0:
		return fmt.Sprintf("Space: %s, in %s files and directories.", measure.Size(n.Bytes).Human(), measure.Number(n.Files))
	}
	return fmt.Sprintf("Space: %s files and directories, and what it stores (--stored 200GB says how much that is).", measure.Number(n.Files))
}

// workRow has a figure for each thing that is asked at all.
func workRow(name string, w results.IORate, volume string) []string {
	cell := func(x float64, unit measure.Unit) string { return page.If(x > 0, "%s", measure.FormatValue(x, unit)) }
	return []string{name, cell(w.Reads, measure.PerSecond), cell(w.Writes, measure.PerSecond), cell(w.Flushes, measure.PerSecond), cell(w.Bytes, measure.BytesPerSecond), volume}
}
