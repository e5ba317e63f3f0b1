package cli

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/command"
	"storebench/internal/engine"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/system"
	"storebench/internal/results/volumetype"
)

var update = flag.Bool("update", false, "regenerate the tables of docs/reference.md and the HTML samples")

func TestReferenceIsCurrent(t *testing.T) {
	tables := map[string]*docTable{
		"flags of check":          checkFlagTable(t),
		"other flags":             otherFlagTable(t),
		"thresholds of a volume":  volumeThresholdTable(t),
		"thresholds of a cluster": clusterThresholdTable(),
		"latencies":               latencyTable(),
		"single values":           singleValueTable(),
		"steps":                   stepTable(t),
		"file systems":            fileSystemTable(),
		"limits":                  limitTable(t),
		"volume types":            volumeTypeTable(),
	}
	page := fileText(t, inRepository("docs/reference.md"))
	for name, table := range tables {
		comment := "<!-- generated: " + name + " -->\n"
		commentAndRows := regexp.MustCompile(regexp.QuoteMeta(comment) + `(\|.*\n)*`)
		if !commentAndRows.MatchString(page) {
			t.Fatalf("docs/reference.md lacks the line %q", comment)
		}
		page = commentAndRows.ReplaceAllLiteralString(page, comment+table.String())
	}
	checkGenerated(t, "docs/reference.md", page)
}

func TestHTMLSamplesAreCurrent(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"check", "capacity"} {
		html, err := executeRoot(t, "report", inRepository("docs/samples/"+name+".json.zst"), "-o", "html")
		if err != nil {
			t.Fatal(err)
		}
		checkGenerated(t, "docs/samples/"+name+".html", html)
	}
}

// checkGenerated fails unless the file at path in the repository contains want. With -update, it writes want
// to the file.
func checkGenerated(t *testing.T, path, want string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(inRepository(path), []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if fileText(t, inRepository(path)) != want {
		t.Errorf("%s is out of date; run go test ./internal/cli -update", path)
	}
}

// docTable is a table in Markdown.
type docTable struct{ strings.Builder }

func newDocTable(columns ...string) *docTable {
	var table docTable
	table.addRow(columns...)
	table.WriteString("|" + strings.Repeat("---|", len(columns)) + "\n")
	return &table
}

func (d *docTable) addRow(cells ...string) {
	escape := strings.NewReplacer("|", `\|`, "\n", " ")
	for _, cell := range cells {
		fmt.Fprintf(d, "| %s ", escape.Replace(cell))
	}
	d.WriteString("|\n")
}

// codeSpans formats each nonempty word as inline code.
func codeSpans(words ...string) string {
	var spans []string
	for _, word := range words {
		if word != "" {
			spans = append(spans, "`"+word+"`")
		}
	}
	return strings.Join(spans, ", ")
}

// flagsOfCheck returns the flags of the check command.
func flagsOfCheck(t *testing.T) *pflag.FlagSet {
	t.Helper()
	check, _, err := newRoot().Find([]string{"check"})
	if err != nil {
		t.Fatal(err)
	}
	return check.Flags()
}

// checkFlagTable lists the flags of check in the order of its help.
func checkFlagTable(t *testing.T) *docTable {
	flags := flagsOfCheck(t)
	table := newDocTable("Flag", "Meaning")
	for _, section := range helpSections {
		if slices.Equal(section.namesIn(flags), command.LoginFlagNames()) {
			table.addRow("`--"+strings.Join(command.LoginFlagNames(), "`, `--")+"`", "as in the nats CLI, with the same environment variables")
			continue
		}
		for _, name := range section.namesIn(flags) {
			f := flags.Lookup(name)
			if f == nil || f.Hidden || name == helpAllFlag {
				continue
			}
			const brief = true
			row := flagRow(f, brief)
			table.addRow(codeSpans(row.term), row.description)
		}
	}
	return table
}

// otherFlagTable lists the flags that check does not have, each with the first command that takes it.
func otherFlagTable(t *testing.T) *docTable {
	listed := flagsOfCheck(t)
	table := newDocTable("Flag", "Meaning")
	for _, cmd := range visibleCommands(newRoot())[1:] {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden || listed.Lookup(f.Name) != nil {
				return
			}
			listed.Bool(f.Name, false, "")
			const brief = true
			row := flagRow(f, brief)
			line := strings.TrimPrefix(cmd.CommandPath(), "storebench ")
			table.addRow(codeSpans(line+" "+row.term), row.description)
		})
	}
	return table
}

// visibleCommands returns cmd and all commands below it that are not hidden.
func visibleCommands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		if !sub.Hidden {
			all = append(all, visibleCommands(sub)...)
		}
	}
	return all
}

// metricsOfSteps returns the metrics that each step measures with the default workload, after change.
func metricsOfSteps(t *testing.T, change func(*workload.Workload)) map[string][]string {
	t.Helper()
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	p.Steps, p.Thresholds = engine.StepNames(), nil
	change(&p.Workload)
	// A step that is skipped is still described, and the workload would otherwise take the failover.
	check, err := engine.Prepare(engine.Request{Profile: p, Skip: []string{"workload"}})
	if err != nil {
		t.Fatal(err)
	}
	metrics := map[string][]string{}
	for _, step := range check.Run.Steps {
		for _, metric := range step.Metrics {
			metrics[step.Name] = append(metrics[step.Name], string(metric))
		}
	}
	return metrics
}

func stepTable(t *testing.T) *docTable {
	always := metricsOfSteps(t, func(*workload.Workload) {})
	conditional := []struct {
		flags   string
		metrics map[string][]string
	}{
		{"--sync always", metricsOfSteps(t, func(w *workload.Workload) {
			w.Server.SyncInterval = workload.SyncAlways
		})},
		{"--stored", metricsOfSteps(t, func(w *workload.Workload) { w.Streams[0].Stored = 1 << 30 })},
	}
	table := newDocTable("Step", "Metrics")
	for _, name := range engine.StepNames() {
		var parts []string
		if len(always[name]) > 0 {
			parts = append(parts, codeSpans(always[name]...))
		}
		for _, c := range conditional {
			more := slices.DeleteFunc(c.metrics[name], func(metric string) bool {
				return slices.Contains(always[name], metric)
			})
			if len(more) > 0 {
				parts = append(parts, "with "+codeSpans(c.flags)+": "+codeSpans(more...))
			}
		}
		if parts == nil {
			t.Errorf("step %s measures nothing", name)
		}
		table.addRow(codeSpans(name), strings.Join(parts, "; "))
	}
	return table
}

func latencyTable() *docTable {
	table := newDocTable("Metric", "Description")
	for _, d := range metrics.Definitions() {
		if d.Metric.Is(metrics.Histogram) {
			table.addRow(codeSpans(string(d.Metric)), describeMetric(d))
		}
	}
	return table
}

func singleValueTable() *docTable {
	table := newDocTable("Metric", "Unit", "Description")
	symbols := strings.NewReplacer("bytes_per_second", "bytes/s", "per_second", "1/s")
	for _, d := range metrics.Definitions() {
		if !d.Metric.Is(metrics.Histogram) {
			table.addRow(codeSpans(string(d.Metric)), symbols.Replace(string(d.Unit)), describeMetric(d))
		}
	}
	return table
}

// describeMetric returns the help of a metric. Its title comes first, unless that only respells the metric's name.
func describeMetric(d metrics.Definition) string {
	withoutSeparators := strings.NewReplacer(" ", "", "_", "")
	if strings.EqualFold(withoutSeparators.Replace(d.Title), withoutSeparators.Replace(string(d.Metric))) {
		return d.Help
	}
	return "**" + d.Title + "**: " + d.Help
}

// thresholdRow is the warning and the failure threshold on one statistic, under one condition.
type thresholdRow struct {
	first      profiles.Threshold
	warn, fail string // such as "< 2s", or empty
}

// thresholdRows returns the rows for thresholds, sorted by metric.
func thresholdRows(thresholds []profiles.Threshold) []thresholdRow {
	var rows []thresholdRow
	for _, x := range thresholds {
		i := slices.IndexFunc(rows, func(r thresholdRow) bool { return r.first.ID() == x.ID() && r.first.When == x.When })
		if i < 0 {
			i = len(rows)
			rows = append(rows, thresholdRow{first: x})
		}
		condition := strings.TrimPrefix(x.String(), x.ID()+" ")
		if x.Level == profiles.LevelWarn {
			rows[i].warn = condition
		} else {
			rows[i].fail = condition
		}
	}
	slices.SortStableFunc(rows, func(a, b thresholdRow) int { return cmp.Compare(a.first.Metric, b.first.Metric) })
	return rows
}

func volumeThresholdTable(t *testing.T) *docTable {
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	table := newDocTable("Metric", "Warns unless", "Fails unless", "When", "Impact")
	var previous metrics.Metric
	for _, row := range thresholdRows(p.Thresholds) {
		impact := impactOf(t, row.first)
		if row.first.Metric == previous {
			impact = "As above."
		}
		previous = row.first.Metric
		table.addRow(codeSpans(row.first.ID()), row.warn, row.fail, codeSpans(string(row.first.When)), impact)
	}
	return table
}

func clusterThresholdTable() *docTable {
	withGets := workload.Workload{Streams: []workload.StreamGroup{{GetRate: 1}}}
	table := newDocTable("Metric", "Warns unless", "Fails unless")
	for _, row := range thresholdRows(profiles.ForCluster(withGets)) {
		table.addRow(codeSpans(row.first.ID()), row.warn, row.fail)
	}
	return table
}

func TestEveryBuiltInThresholdHasAnImpact(t *testing.T) {
	t.Parallel()
	for _, name := range profiles.Names() {
		p, err := profiles.Load(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, threshold := range p.Thresholds {
			impactOf(t, threshold)
		}
	}
}

// impactOf returns the impact that a report states if the default workload exceeds a threshold. It fails the
// test if there is none.
func impactOf(t *testing.T, threshold profiles.Threshold) string {
	t.Helper()
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	var run results.Run
	run.Workload = p.Workload
	finding := evaluate.Finding{Rule: evaluate.RuleThreshold, Threshold: &threshold, Outcome: evaluate.Failed}
	if threshold.Level == profiles.LevelWarn {
		finding.Outcome = evaluate.Warned
	}
	impact := evaluate.CheckOf(string(threshold.Metric)).Impact.Of(&run, finding)
	if impact == "" {
		t.Errorf("the table of checks has no impact for %s", threshold.Metric)
	}
	return impact + "."
}

func fileSystemTable() *docTable {
	table := newDocTable("File systems", "Options", "Durability")
	for _, rule := range system.MountRules() {
		table.addRow(cmp.Or(codeSpans(rule.Types...), "any"), codeSpans(rule.Options...), rule.State.Label())
	}
	return table
}

func volumeTypeTable() *docTable {
	table := newDocTable("Vendor", "Types")
	for _, types := range results.GroupBy(volumetype.All(), func(t volumetype.Type) string { return t.Vendor }) {
		var names []string
		for _, t := range types {
			names = append(names, t.Name)
		}
		table.addRow(types[0].Vendor, codeSpans(names...))
	}
	return table
}
