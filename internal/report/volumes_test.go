package report_test

import (
	"encoding/json"
	"strings"
	"testing"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/planreport"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
)

var (
	ampleRates = runtest.Rates{IOPS: 30_000, Throughput: 3e9}
	poolRates  = runtest.Rates{IOPS: 600, Throughput: 3e9}
)

// poolRun has three volumes that share too few IOPS.
func poolRun(t testing.TB) *results.Check { return runtest.Pool(t, poolRates) }

// unevenRun has three separate disks, of which the last has too few IOPS.
func unevenRun(t testing.TB) *results.Check {
	fast := runtest.Volume{Alone: ampleRates}
	return runtest.Together(t, fast, fast, runtest.Volume{Alone: runtest.Rates{IOPS: 200, Throughput: 3e9}})
}

func TestAnswerOnSeveralVolumes(t *testing.T) {
	slow := runtest.Volume{Alone: runtest.Rates{IOPS: 200, Throughput: 3e9}}
	lost := runtest.Pool(t, ampleRates)
	lost.Volumes[1].Incidents = []results.Incident{{Kind: results.HostLost, Detail: "it sent nothing"}}
	for name, tt := range map[string]struct {
		run  *results.Check
		want []string
	}{
		"shared": {poolRun(t), []string{
			"FAIL These volumes share a limit, and have too few IOPS for the workload.",
			"They need 1,200 IOPS, and have 600 IOPS, only 1.00× what one has alone.", "Give the backend",
		}},
		"one slow": {unevenRun(t), []string{
			"FAIL The volume nats-2:/data is overloaded", "nats-2:/data has much lower IOPS than the others",
		}},
		"all slow":   {runtest.Together(t, slow, slow, slow), []string{"FAIL Each of these volumes is overloaded", "Each volume keeps its IOPS"}},
		"ample pool": {runtest.Pool(t, ampleRates), []string{"PASS These volumes can", "The volumes share a limit on IOPS"}},
		"lost host":  {lost, []string{"INCONCLUSIVE The host of a volume was lost", "On nats-1:/data"}},
	} {
		t.Run(name, func(t *testing.T) { checkContains(t, output(t, checkreport.Of(tt.run), "brief"), tt.want...) })
	}
}

// A backend with what the Fix asks for has no problem.
func TestFixOfSharedLimitSuffices(t *testing.T) {
	run := poolRun(t)
	worst := evaluate.OfCheck(run)
	least, whole := capacity.FixesFor(worst.Run, worst.Verdict)
	for want, backend := range map[results.Status]capacity.Amounts{results.Warn: least.Backend, results.Pass: whole.Backend} {
		if backend.IOPS == 0 || backend.Throughput > 0 {
			t.Fatalf("for a %s, the backend needs %+v, want only IOPS", want, backend)
		}
		checkContains(t, output(t, checkreport.Of(run), "brief"), "ive the backend "+prose.FormatCount(backend.IOPS)+" IOPS")
		fixed := runtest.Pool(t, runtest.Rates{IOPS: backend.IOPS, Throughput: poolRates.Throughput})
		if got := evaluate.OfCheck(fixed).Verdict.Status; got > want {
			t.Errorf("with %.0f IOPS, the verdict is %s, want %s", backend.IOPS, got, want)
		}
	}
}

func TestExportsHaveEveryVolume(t *testing.T) {
	r := checkreport.Of(unevenRun(t))
	var summary struct {
		Verdict  string
		Volumes  []struct{ Name, Verdict string }
		Together []struct {
			Limit  string
			Slower []string
		}
	}
	if err := json.Unmarshal([]byte(output(t, r, "summary")), &summary); err != nil {
		t.Fatal(err)
	}
	if summary.Verdict != "fail" || summary.Volumes[0].Verdict != "pass" || summary.Volumes[2].Verdict != "fail" ||
		summary.Together[0].Limit != "separate" || len(summary.Together[0].Slower) != 1 {
		t.Errorf("the summary is %+v", summary)
	}
	checkContains(t, output(t, r, "prometheus"),
		`storebench_qualified{command="check",volume="nats-0:/data, nats-1:/data, nats-2:/data"} 0`,
		`storebench_qualified{command="check",volume="nats-0:/data"} 1`,
		`storebench_write_iops{command="check",volume="nats-2:/data"} 200`)
	for _, format := range []string{"csv", "junit", "html", "markdown"} {
		checkContains(t, output(t, r, format), "nats-0:/data", "nats-1:/data", "nats-2:/data")
	}
	for _, c := range r.Checks {
		if failed := c.Outcome == page.Failed; failed && !strings.HasSuffix(c.Name, "on nats-2:/data") {
			t.Errorf("%s failed", c.Name)
		}
	}
}

func TestAnswerOnOneOfSeveralServers(t *testing.T) {
	const command = "storebench check HOST{1,2,3}:/data"
	const total = "3 servers need 1,200 IOPS and 60 MB/s in all"
	for kind, want := range map[string][]string{
		"iSCSI disk":  {"INCONCLUSIVE This volume may share a backend", "iSCSI disk", total, command},
		"loop device": {"PASS This volume can sustain the workload, if each server has its own storage backend.", total, command},
		"NVMe":        {"PASS This volume can sustain the workload."},
	} {
		run := runtest.Limited(t, poolRates)
		run.Volume.Device = system.Device{Name: "disk", Kind: kind, ThrottlesWriteback: true}
		r := checkreport.Of(run.Whole())
		checkContains(t, output(t, r, "brief"), want...)
		checkVerdict(t, r)
		if exitsZero := r.Effect(page.Options{WarningsFail: true}) == page.NoEffect; exitsZero != (kind != "iSCSI disk") {
			t.Errorf("%s: exit code 0: %t", kind, exitsZero)
		}
	}
}

// Three servers would get a warning on 1,500 IOPS at 1.6 times the load, and one server only at 4 times.
func TestPlanOfOneOfSeveralServers(t *testing.T) {
	for kind, tt := range map[string]struct {
		recommended float64
		want        string
	}{
		"Ceph RBD":    {1, "3 servers need 1,920 IOPS and 60 MB/s in all. That was at 1,600 msg/s"},
		"virtio disk": {2, "Assumes The servers' volumes do not share a backend: at 2,000 msg/s, 3 servers need 2,400 IOPS"},
	} {
		plan := &results.Plan{Ended: started}
		for _, factor := range []float64{1, 1.6, 2, 3.2, 4} {
			run := runtest.Limited(t, runtest.Rates{IOPS: 1500, Throughput: 3e9})
			run.Workload = run.Workload.At(workload.Scenario{Rate: factor})
			run.Volume.Device = system.Device{Name: "disk", Kind: kind, ThrottlesWriteback: true}
			for _, m := range []metrics.Metric{metrics.DemandDeviceIOPS, metrics.DemandProcessIOPS} {
				*run.Rounds.Readings(m)[0].Value *= factor
			}
			plan.Trials = append(plan.Trials, results.Trial{Factor: factor, Run: *run})
		}
		plan.Check = plan.Trials[0].Run
		plan.Trials = plan.Trials[1:]
		if _, c := capacity.OfPlan(plan); c.Recommended == nil || c.Recommended.Factor != tt.recommended {
			t.Errorf("%s: recommends %+v", kind, c.Recommended)
		}
		checkContains(t, output(t, planreport.Of(plan), "text"), tt.want)
	}
}
