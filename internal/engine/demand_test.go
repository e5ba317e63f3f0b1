package engine

import (
	"cmp"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/capacity"
	"storebench/internal/testutil/workloadtest"
)

// The demand formula agrees with the recorded I/O of real servers, for every field of a workload. Its margin covers the
// error in as many runs as internal/lab/README.md says, and no server used more than a plan requires.
func TestDemandFormula(t *testing.T) {
	const wantRuns, wantWithinMargin = 139, 118
	const recordedVersion = "2.15.3" // of the runs whose case names none
	cases, err := workloadtest.DemandCases()
	must(t, err)
	realDemand := workloadtest.RealDemand(t, "../..")
	thresholds := loadProfile(t, profiles.Default, "").Thresholds
	var runs, withinMargin int
	for _, c := range cases {
		if len(realDemand[c.Name]) == 0 {
			t.Errorf("%s: record a run of lab demand for this case", c.Name)
		}
		w := c.Workload.Clone()
		w.AssumeMemory(24e9) // as on the machine that recorded the runs
		w.Server.Version = cmp.Or(w.Server.Version, recordedVersion)
		_, err := ResolveServer(&w.Server)
		must(t, err)
		demand := c.Formula(w)
		formula := workloadtest.NewIO(demand.WriteIOPS, demand.WriteThroughput, demand.ReadThroughput)
		amounts := capacity.Require(w, thresholds).Amounts()
		required := workloadtest.IO{IOPS: amounts.IOPS, Throughput: amounts.Throughput}
		for _, server := range realDemand[c.Name] {
			if server.Excess(required) > 1 {
				t.Errorf("%s: a plan requires %v, but the server used %v", c.Name, required, server)
			}
			if c.OnXFS { // the formula describes ext4
				continue
			}
			if formula.Factor(server) > workloadtest.MaxDemandFactor {
				t.Errorf("%s: the formula gives %v, but the server used %v", c.Name, formula, server)
			}
			runs++
			if server.Excess(formula) <= workload.Margin {
				withinMargin++
			}
		}
	}
	if runs != wantRuns || withinMargin != wantWithinMargin {
		t.Errorf("the margin covers %d of %d runs, want %d of %d", withinMargin, runs, wantWithinMargin, wantRuns)
	}
}
