package evaluate

// A check of one volume runs the load of one server. If the volumes of the others are on the same backend, that must
// deliver the need of all of them. This file keeps such a check from promising more than it has measured.

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/system"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/escape"
)

// ClusterNeed is the I/O of all servers of a cluster together.
type ClusterNeed struct {
	Servers          int
	IOPS, Throughput float64
}

// ClusterNeedOf returns the need of all servers, or nil if the demand of one was not measured.
func ClusterNeedOf(run *results.Run) *ClusterNeed {
	d := DemandOf(run)
	if d == nil {
		return nil
	}
	factors := run.Workload.ClusterFactors()
	return &ClusterNeed{
		Servers:    run.Workload.ServerCount(),
		IOPS:       factors.IOPS * (d.WriteIOPS + d.ReadIOPS),
		Throughput: factors.Throughput * (d.WriteThroughput + d.ReadThroughput),
	}
}

func (n ClusterNeed) String() string {
	return fmt.Sprintf("%d servers need %s IOPS and %s in all", n.Servers, formatCount(n.IOPS), formatThroughput(n.Throughput))
}

// loadOfAllServers returns the need of all servers for a rate, as a multiple of the need of the tested volumes. run
// must be a result of sharingBackend.
func loadOfAllServers(run *results.Run, rate metrics.Metric) float64 {
	factors := run.Assumed.Servers
	factor := factors.Throughput
	if rate == metrics.WriteIOPS {
		factor = factors.IOPS
	}
	return max(1, factor/float64(len(run.Whole().Volumes)))
}

// lacksServers reports whether the cluster has more servers than the run has tested volumes.
func lacksServers(run *results.Run) bool {
	return len(run.Whole().Volumes) < run.Workload.ServerCount()
}

// sharingBackend returns a copy of run whose volume has only one server's part of what the tested ones delivered.
func sharingBackend(run *results.Run) *results.Run {
	shared := *run
	shared.Assumed.SharedBackend = !run.Together() || lacksServers(run)
	shared.Assumed.Servers = run.Workload.ClusterFactors()
	return &shared
}

// backendUtilization derives how close the need of all servers comes to failing the tested volume. It is the highest
// value of a shortage on a shared backend, divided by its failure threshold.
func backendUtilization(run *results.Run) (highest derivation, found bool) {
	hasMetric := run.StepOf(metrics.BackendUtilization).Name != ""
	if !hasMetric || DemandOf(run) == nil {
		return derivation{}, false
	}
	shared := sharingBackend(run)
	for _, t := range thresholdsOf(shared) {
		check := CheckOf(string(t.Metric))
		if check.Kind != Shortage || t.Level != profiles.LevelFail || t.Op.HigherIsBetter() || t.Value <= 0 {
			continue
		}
		d, measured := check.derive(shared)
		if !measured && check.ofReplacement { // an overloaded volume ends its run before the catch-up
			continue
		}
		if !measured {
			return derivation{}, false
		}
		value := d.value / t.Value
		if !found || value > highest.value {
			highest = derivation{value: value, capacity: d.capacity}
			found = true
		}
	}
	return highest, found
}

// BackendOf returns the backend of a run's volume, and the kind of storage that shows it. The name of a type explains
// only a virtual disk, or invisible disks on a machine of its own vendor.
func BackendOf(run *results.Run) (system.Backend, string) {
	backend, kind := run.Volume.Backend()
	hasNamedLimits := run.KnownType().IOPS > 0
	// Some disks of EC2 and Azure look like those of any other hypervisor.
	isCloudDisk := run.Host.Platform != "" && run.Disks().Vendor != ""
	named, _ := volumetype.Find(run.KnownType().Name) // an unknown type has no vendor
	explainsInvisible := kind == "" && hasNamedLimits && named.Vendor == run.DiskVendor()
	if explainsInvisible || backend == system.HiddenBackend && (hasNamedLimits || isCloudDisk) {
		backend = system.OwnBackend
	}
	return backend, kind
}

// isAloneOn reports whether a run lacks the volumes of some servers, on a kind of backend. It is false if the user
// has a failure threshold on the need of all servers, and so has said how much of that the backend must deliver.
func isAloneOn(run *results.Run, kind system.Backend) bool {
	backend, _ := BackendOf(run)
	isUsers := func(t profiles.Threshold) bool { return t.Custom && failsAbove(t, metrics.BackendUtilization) }
	return backend == kind && lacksServers(run) && !slices.ContainsFunc(run.Thresholds, isUsers)
}

// onPooledBackend returns a copy of run that shares its backend with the other servers, or nil unless it may.
func onPooledBackend(run *results.Run) []*results.Run {
	isShared := func(c CombinedCapacity) bool { return c.Limit == SharedLimit }
	crowdsPool := run.Together() && lacksServers(run) && slices.ContainsFunc(CombinedCapacities(run.Whole()), isShared)
	if !isAloneOn(run, system.PooledBackend) && !crowdsPool {
		return nil
	}
	return []*results.Run{sharingBackend(run)}
}

// hiddenBackendCondition returns a finding if the verdict on a virtual disk holds only as long as the other servers do
// not share its backend. Nearly every virtual machine has such a disk, so that does not change the verdict.
func hiddenBackendCondition(run *results.Run, findings []Finding) []Finding {
	if !mayHaveUnknowns(run, findings) || !isAloneOn(run, system.HiddenBackend) || DemandOf(run) == nil {
		return nil
	}
	others := unknownsOf(run)
	findings = slices.Concat(findings, problemsInWorstCase(run, findings, others...))
	hidden := unknown{RuleBackend, func(run *results.Run) []*results.Run { return []*results.Run{sharingBackend(run)} }}
	if worstStatus(problemsInWorstCase(run, findings, append(slices.Clip(others), hidden)...)) <= results.Warn {
		return nil
	}
	return []Finding{{Rule: RuleBackend, Outcome: Skipped, Reason: HiddenBackend}}
}

// AssumesSeparateBackends reports whether the verdict holds only if the other servers' volumes do not share the backend
// of the tested one, which cannot be seen.
func (v Verdict) AssumesSeparateBackends() bool {
	return slices.ContainsFunc(v.Findings, func(f Finding) bool { return f.Reason == HiddenBackend })
}

func backendUtilizationEvidence(run *results.Run, f Finding) string {
	return fmt.Sprintf("%s, which is %.0f%% of what would fail this volume", ClusterNeedOf(run), 100**f.Value)
}

func pooledBackendEvidence(run *results.Run, _ Finding) string {
	_, kind := BackendOf(run)
	text := fmt.Sprintf("The volume may be on pooled storage (%s), so the other servers may share the %s IOPS and %s that were measured",
		cmp.Or(kind, "its disks are not visible"), formatCount(SustainedCapacityOf(run, metrics.WriteIOPS).Value),
		formatThroughput(SustainedCapacityOf(run, metrics.WriteThroughput).Value))
	if need := ClusterNeedOf(run); need != nil {
		text += ". " + need.String()
	}
	return text
}

// TogetherCommand returns the command that tests a volume of each server at once, in backquotes.
func TogetherCommand(run *results.Run) string {
	servers := run.Workload.ServerCount()
	if class := run.Labels["storage-class"]; class != "" {
		return fmt.Sprintf("`%s --servers %d`", escape.ShellJoin("storebench", "k8s", "check", "--storage-class", class), servers)
	}
	var numbers []string
	for server := range servers {
		numbers = append(numbers, strconv.Itoa(server+1))
	}
	dir := escape.ShellJoin(cmp.Or(run.Volume.Path, "/DIR"))
	return fmt.Sprintf("`storebench check HOST{%s}:%s`", strings.Join(numbers, ","), dir)
}

func testTogether(run *results.Run, _ Finding) string {
	if run.Together() && !lacksServers(run) {
		return "use a faster backend"
	}
	return "test the volumes of all servers together, with the same workload: " + TogetherCommand(run)
}
