package checkreport

import (
	"fmt"

	"storebench/internal/profiles/workload"
	"storebench/internal/report/prose"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// describeDemand returns a text such as "442 IOPS, 3.2 MB/s written, 1.1 MB/s read", or "" if d is nil. It
// adds the fsync rate only if the messages of w wait for fsyncs. Otherwise, fsyncs are too rare to count in
// one run.
func describeDemand(d *evaluate.MeasuredDemand, w workload.Workload) string {
	if d == nil {
		return ""
	}
	text := fmt.Sprintf("%s IOPS, %s written, %s read", prose.FormatCount(d.WriteIOPS+d.ReadIOPS),
		prose.FormatValue(d.WriteThroughput, units.BytesPerSecond), prose.FormatValue(d.ReadThroughput, units.BytesPerSecond))
	if dependsOnFsyncs(w) {
		text += ", " + prose.FormatCount(d.Fsyncs) + " fsync/s"
	}
	if d.Fraction < 1 {
		text += fmt.Sprintf(" (%.2g%% of the workload ran and was scaled up, limited by %s)",
			100*d.Fraction, d.LimitedBy.Title())
	}
	return text
}

// dependsOnFsyncs reports whether the messages, erases or atomic batches of w wait for fsyncs.
func dependsOnFsyncs(w workload.Workload) bool { return w.WaitsForFsync() || w.SerialFsyncs() > 0 }
