package evaluate

import (
	"cmp"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
)

// Check is an entry of the table in table.go: everything that storebench knows about one way to fail. The thresholds on a
// metric are not here, because profiles set them.
//
// A threshold on an existing metric goes into profiles/builtin/raft.yaml, with the evidence for its value as its source. A
// profile that extends raft inherits it if one of its steps measures the metric. Every new run must measure the metric
// of a failure threshold to exit 0.
//
// A derived metric, such as writebackWait, also needs:
//   - a constant in internal/profiles/metrics/metric.go, and a row of its definitions with the trait Derived;
//   - a place in the Info of the probe in internal/probes that measures its main input, which assigns it to that step;
//   - its inputs in inputsOf in property_test.go, which tests that a worse input never improves the verdict.
//
// A rule, such as notDurable, needs a Rule constant in finding.go, a Title and an Evidence. It returns no finding if all
// is well, and then has no row in reports. Rules also apply to saved runs, so a rule returns no finding either if the run
// lacks the step that it needs.
type Check struct {
	// Name is that of a metric, a Rule or a kind of incident.
	Name string
	// Title names the check in reports. That of a metric is the metric's own.
	Title string
	Kind  Kind

	// A probe measures a metric, and the runner records an incident. Any other check has one of these two functions.
	// derive computes a metrics.Derived metric.
	derive deriver
	// deriveLow is set if real values scatter. It computes the low end of their range, and derive the high end.
	deriveLow deriver
	// rule returns the findings about a run as a whole, given those of the thresholds and of the earlier rules.
	rule func(*results.Run, []Finding) []Finding
	// withoutDemand marks a derived metric that does not need the workload to run.
	withoutDemand bool
	// onClusters marks a rule that applies to a running cluster too.
	onClusters bool
	// ofWholeCheck marks a rule that is about the servers or the history. It marks no volume, and ends no run early.
	ofWholeCheck bool
	// ofWorkload marks a rule that needs no measurement under load, and so applies to a prediction as it is.
	ofWorkload bool
	// ofReplacement marks a metric about the replacement of a server, rather than about the load.
	ofReplacement bool

	// Problem is the headline of a run whose worst finding is of this check.
	Problem Problem
	// Evidence is what was observed. It is nil if the value and its threshold say enough.
	Evidence Text
	// Impact is what servers and clients would experience.
	Impact Text
	// NeedsFasterVolume reports that a volume which meets the sizing model removes the problem. Reports recommend one,
	// and give Fix as the alternative. Each built-in threshold of such a check must set a need in
	// results/capacity/needs.go.
	NeedsFasterVolume bool
	// regardlessOfVolume marks a metric that no faster volume changes.
	regardlessOfVolume bool
	// Fix is what the user can do, as a clause that starts with a verb. A cause with a fix of its own, such as
	// throttling, overrides it in reports. So does the reason for which a threshold is undecided.
	Fix Text
}

// Text puts a finding of a run into words, without a final period.
type Text func(*results.Run, Finding) string

// Of returns the text for a finding, or "" if t is nil.
func (t Text) Of(run *results.Run, f Finding) string {
	if t == nil {
		return ""
	}
	return t(run, f)
}

// say returns a Text that is the same for every finding.
func say(text string) Text { return func(*results.Run, Finding) string { return text } }

// Claim is a headline as a clause, without a capital letter or a final period. One of its fields is set.
type Claim struct {
	// Predicate is about what was tested, and leaves the subject to the report: "has slow fsyncs".
	Predicate string
	// Statement has its own subject: "a server stopped answering its peers".
	Statement string
}

// About returns the clause, with a subject such as "this volume" if it needs one.
func (c Claim) About(subject string) string {
	if c.Predicate == "" {
		return c.Statement
	}
	return subject + " " + c.Predicate
}

// Problem returns the Claim for a finding of a run.
type Problem func(*results.Run, Finding) Claim

// ofTarget returns a Problem with the same Predicate for every finding.
func ofTarget(predicate string) Problem {
	return func(*results.Run, Finding) Claim { return Claim{Predicate: predicate} }
}

// state returns a Problem with the same Statement for every finding.
func state(statement string) Problem {
	return func(*results.Run, Finding) Claim { return Claim{Statement: statement} }
}

// Kind is what a check is about. It decides the rank of a finding, and how its cause is found.
type Kind int

// The kinds.
const (
	Other    Kind = iota
	Safety        // the volume may lose synced data
	Fit           // the workload does not fit the volume or the limits of the server
	Unknown       // a fact that the run does not show may make it worse
	Shortage      // the workload needs more than a saturation test of the volume reached
	Queue         // the workload's requests queue up
	Pause         // the workload's publishes or gets wait
	Restart       // a server is slow after a restart
	Recovery      // a server stops, opens its stores or catches up slowly
)

// CheckOf returns the check with a name. A threshold may be on any metric, so a name that is not in the table gets a
// general entry.
func CheckOf(name string) Check {
	c := Check{Name: name, Problem: failedThreshold, NeedsFasterVolume: true}
	if fix := fixBesidesVolume(metrics.Metric(name)); fix != "" {
		c = Check{Name: name, Problem: failedThreshold, regardlessOfVolume: true, Fix: say(fix)}
	}
	if i := indexOf(name); i >= 0 {
		c = table[i]
	}
	c.Title = cmp.Or(c.Title, metrics.Metric(name).Title())
	return c
}

// fixBesidesVolume returns the fix for a metric that does not depend on the volume, and "" for any other.
func fixBesidesVolume(m metrics.Metric) string {
	switch {
	case m.Is(metrics.Memory):
		return "lower the load, or use fewer streams and consumers"
	case m.Is(metrics.Demand):
		return "lower the load, because no volume changes what it needs"
	case m == metrics.StateSize:
		return "store fewer messages or subjects in each stream"
	case m == metrics.StartupCached, m == metrics.CrashRecoveryCached, m == metrics.BlockLoadCached, m == metrics.ClientDelay:
		return "use faster CPUs, because no volume changes this"
	}
	return ""
}

// Check returns the check that f is a finding of.
func (f Finding) Check() Check {
	name := string(f.Metric())
	if name == "" {
		name = f.ID()
	}
	if f.Incident != nil && indexOf(name) < 0 { // a later release may record other incidents
		return Check{
			Name: name, Title: name, Problem: state("the run had a problem of the kind " + name), Evidence: incidentEvidence,
			Fix: say("read the result file with the release of storebench that wrote it"),
		}
	}
	return CheckOf(name)
}

// indexOf returns the position of a check in the table, or -1.
func indexOf(name string) int {
	for i := range table { // slices.IndexFunc would copy every entry, and sorting findings calls this often
		if table[i].Name == name {
			return i
		}
	}
	return -1
}
