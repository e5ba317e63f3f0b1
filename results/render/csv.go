package render

import (
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strconv"

	"storebench/results"
)

var _ = register(Format{Name: "csv", Survey: surveyCSV})

// surveyCSV writes a row a volume with every figure in its base unit. A volume has nothing
// in the columns of what was not measured on it.
func surveyCSV(w io.Writer, s Survey) error {
	var columns []string
	var rows []map[string]string
	for _, asked := range s.Workloads {
		for i, v := range asked.Volumes {
			row := map[string]string{}
			add := func(name, value string) {
				if !slices.Contains(columns, name) {
					columns = append(columns, name)
				}
				row[name] = value
			}
			add("profile", asked.Profile)
			add("rank", strconv.Itoa(i+1))
			for _, label := range s.By {
				add(label, v.Labels[label])
			}
			csvVolume(add, v)
			rows = append(rows, row)
		}
	}
	records := [][]string{columns}
	for _, row := range rows {
		var cells []string
		for _, name := range columns {
			cells = append(cells, spreadsheetSafe(row[name]))
		}
		records = append(records, cells)
	}
	return csv.NewWriter(w).WriteAll(records)
}

func csvVolume(add func(name, value string), v results.Volume) {
	add("verdict", v.Verdict.Status.String())
	add("headroom", inFull(v.Headroom))
	add("tightest", v.Middle().Tightest)
	add("runs", strconv.Itoa(len(v.Runs)))
	for _, l := range v.Latencies {
		add(l.Name+" p50 seconds", inFull(l.P50))
		add(l.Name+" p99 seconds", inFull(l.P99))
		add(l.Name+" p99 least seconds", inFull(l.Least))
		add(l.Name+" p99 most seconds", inFull(l.Most))
	}
	for _, c := range v.Verdict.Carries {
		add(fmt.Sprintf("%s (%s)", c.Title, c.Unit), inFull(&c.Value))
	}
}

// inFull writes a figure in full, nothing where it is not known.
func inFull(x *float64) string {
	if x == nil {
		return ""
	}
	return strconv.FormatFloat(*x, 'g', -1, 64)
}

// spreadsheetSafe keeps a spreadsheet from taking text from elsewhere for a formula
// (https://owasp.org/www-community/attacks/CSV_Injection).
func spreadsheetSafe(cell string) string {
	cell = clean(cell)
	if cell == "" || !slices.Contains([]byte("=+-@\t\r"), cell[0]) {
		return cell
	}
	if _, err := strconv.ParseFloat(cell, 64); err == nil {
		return cell
	}
	return "'" + cell
}
