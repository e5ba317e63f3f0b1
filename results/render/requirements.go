package render

import (
	"fmt"

	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// requirementsSentence states the sustained and peak I/O that the workload requires.
func requirementsSentence(r Report) string {
	req, atMost := r.Verdict.Requirements, ""
	if req == nil || req.Sustained == nil {
		return "This run cannot tell what the workload requires of a disk."
	}
	for _, m := range r.Run.Measurements() {
		if m.Kind == measure.Demand && len(m.Warnings) > 0 { // the counts include other processes' I/O
			atMost = "at most "
		}
	}
	iops, peak := req.Sustained.Reads+req.Sustained.Writes, ""
	for _, b := range req.Bursts {
		if b.Reads+b.Writes > iops {
			iops, peak = b.Reads+b.Writes, ", and "+describeIORate(b.IORate)+" at peak: "+b.Title
		}
	}
	return fmt.Sprintf("This workload requires %s%s sustained%s.", atMost, describeIORate(*req.Sustained), peak)
}

// describeIORate returns a text such as "446 write IOPS and 4.1 MiB/s".
func describeIORate(w results.IORate) string {
	reads := page.If(w.Reads >= 1, "%s read IOPS, ", measure.FormatValue(w.Reads, measure.Count))
	return fmt.Sprintf("%s%s write IOPS and %s", reads, measure.FormatValue(w.Writes, measure.Count), measure.FormatValue(w.Bytes, measure.BytesPerSecond))
}

// requirementsParts returns the disk requirements next to this volume's results, and the cloud volume
// types that meet them.
func requirementsParts(req *results.Requirements) []page.Part {
	if req == nil {
		return nil
	}
	disk := page.Part{Title: "Disk requirements", Columns: []string{"when", "#reads", "#writes", "#device flushes", "#bytes", "#this volume"}}
	if req.Sustained != nil {
		disk.Rows = append(disk.Rows, ioRateRow("sustained", *req.Sustained, ""))
	}
	for _, burst := range req.Bursts {
		if burst.Threshold == 0 {
			disk.Rows = append(disk.Rows, ioRateRow(burst.Title, burst.IORate, measure.FormatFixed(burst.Measured, measure.BytesPerSecond)))
			continue
		}
		disk.Rows = append(disk.Rows, ioRateRow(burst.Title+", within "+measure.FormatValue(burst.Threshold, measure.Seconds), burst.IORate, page.If(burst.AtLeast, "over ")+measure.FormatFixed(burst.Seconds, measure.Seconds)))
	}
	for _, f := range req.Fsyncs {
		name := fmt.Sprintf("fsync %s, within %s", f.Stat, measure.FormatValue(f.Bound, measure.Seconds))
		if f.Level == profiles.LevelWarn {
			name += " (else a warning)"
		}
		disk.Rows = append(disk.Rows, ioRateRow(name, results.IORate{}, measure.FormatFixed(f.Observed, measure.Seconds)))
	}
	disk.Rest = describeSpace(req)
	if req.Sustained == nil {
		disk.Rest = "Sustained requirements were not measured in this run: use storebench plan --requirements."
		return []page.Part{disk}
	}
	cloud := page.Part{
		Title: "Cloud volume types, by their published limits", Columns: []string{"volume", "#enough from", "else"},
		Rest: "Few vendors publish fsync latency, so a volume that suffices here may still be too slow: run storebench check on it.",
	}
	for _, v := range req.Volumes {
		from := "no size"
		switch {
		case v.AnySize:
			from = "any size"
		case v.MinSize > 0:
			from = measure.Comma(v.MinSize>>30) + " GiB" // not rounded: 4,096 GiB may be too small where 4,097 are enough
		}
		cloud.Rows = append(cloud.Rows, []string{v.Title, from, v.Shortfall})
	}
	return []page.Part{disk, cloud}
}

// describeSpace returns the required bytes and files.
func describeSpace(req *results.Requirements) string {
	switch {
	case req.Files == 0:
		return ""
	case req.Bytes > 0:
		return fmt.Sprintf("Space: %s, in %s files and directories.", measure.Size(req.Bytes).Human(), measure.Number(req.Files))
	}
	return fmt.Sprintf("Space: %s files and directories, and what it stores (--stored 200GB says how much that is).", measure.Number(req.Files))
}

// ioRateRow returns a table row with empty cells for zero rates.
func ioRateRow(name string, w results.IORate, volume string) []string {
	cell := func(x float64, unit measure.Unit) string { return page.If(x > 0, "%s", measure.FormatValue(x, unit)) }
	return []string{name, cell(w.Reads, measure.PerSecond), cell(w.Writes, measure.PerSecond), cell(w.Flushes, measure.PerSecond), cell(w.Bytes, measure.BytesPerSecond), volume}
}
