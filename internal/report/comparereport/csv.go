package comparereport

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/report"
	"storebench/internal/results/compare"
)

// records returns a record for each operation of each candidate. As in the summary, the values are those of the
// candidate's worst run. A candidate without latencies has a single record.
func (c comparisonBuilder) records() [][]string {
	latencyColumns := slices.Concat([]string{"metric"}, report.CountColumns, report.PercentileColumns)
	records := report.NewRecords([]string{"verdict", "regression_gate", "durability", "used_percent", "scarcest"}, latencyColumns)
	for _, candidate := range c.Candidates {
		var latencies [][]string
		for _, m := range report.Operations() {
			if p, measured := candidate.Metrics[m]; measured {
				latencies = append(latencies, slices.Concat([]string{string(m)}, report.CountFields(p), report.PercentileFields(p)))
			}
		}
		if latencies == nil {
			latencies = append(latencies, make([]string, len(latencyColumns)))
		}
		for _, latency := range latencies {
			records = append(records, slices.Concat(candidateFields(candidate), latency, candidateOrigin(candidate)))
		}
	}
	return records
}

func candidateFields(c *compare.Candidate) []string {
	var verdict, gateStatus, used, scarcest string
	if c.HasResult() {
		verdict = c.Verdict.String()
	}
	if gate := c.RegressionGate(); gate != nil {
		gateStatus = gate.Reported().Status
	}
	if c.Utilization != nil {
		used = report.CSVPercent(&c.Utilization.Value)
		scarcest = strings.TrimSuffix(c.Utilization.Metric.Title(), " used")
	}
	return []string{verdict, gateStatus, string(c.Durability), used, scarcest}
}

// candidateOrigin returns the name of a candidate, with the labels and the date of its worst run.
func candidateOrigin(c *compare.Candidate) []string {
	if !c.HasResult() {
		return report.OriginFields(c.Name, c.Labels, time.Time{})
	}
	run := c.Worst.Run
	labels := map[string]string{}
	maps.Copy(labels, run.Labels)
	maps.Copy(labels, c.Labels)
	return report.OriginFields(c.Name, labels, run.Started)
}

// trendColumns are the compared values in the CSV of a trend. Every file has all of them.
var trendColumns = []struct {
	name   string
	id     string  // of a compare.Value
	factor float64 // converts the value to the unit of the column
}{
	{"fsync_p50_ms", "fsync.p50", 1e3},
	{"block_write_p99_ms", "block_write.p99", 1e3},
	{"write_iops", "write_iops", 1},
	{"write_bytes_per_second", "write_throughput", 1},
	{"read_bytes_per_second", "read_throughput", 1},
	{"publish_ack_p50_ms", "publish_ack.p50", 1e3},
}

// records returns a record for each run of each volume.
func (t trendBuilder) records() [][]string {
	header := []string{"verdict", "repeated", "note"}
	for _, column := range trendColumns {
		header = append(header, column.name)
	}
	records := report.NewRecords(header)
	for _, v := range t.Volumes {
		for _, e := range v.Runs {
			outcome := []string{e.Verdict.String(), strconv.FormatBool(v.WasRepeated(e)), trendNote(e)}
			records = append(records, slices.Concat(outcome, trendFields(e), report.OriginFields(v.Name, e.Labels, e.Started)))
		}
	}
	return records
}

// trendFields returns the fields of trendColumns.
func trendFields(e compare.Entry) []string {
	fields := make([]string, len(trendColumns))
	for i, column := range trendColumns {
		if v := e.Value(column.id); v != nil {
			fields[i] = report.CSVNumber(&v.Value, column.factor)
		}
	}
	return fields
}
