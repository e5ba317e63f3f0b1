package evaluate

import (
	"slices"
	"strings"

	"storebench/internal/profiles/workload"
	"storebench/internal/results"
)

// The space that a new file system does not offer to an unprivileged user, at the defaults of
// mkfs.ext4 and mkfs.xfs: a fraction for reserved blocks (5%) and inode tables, and a journal.
const (
	FileSystemFraction = 0.08
	JournalSize        = 64 << 20
)

// availableWhenNew returns the bytes that a new file system offers on a volume of the given size.
func availableWhenNew(size int64) float64 {
	return max(0, float64(size)*(1-FileSystemFraction)-JournalSize)
}

// StandsIn reports whether the volume of a run stands in for an empty one of another size. If the user gave the size of
// the tested volume itself, it does not, so that the data on it still counts.
func StandsIn(run *results.Run) bool {
	given, tested := run.GivenVolumeSize, run.Volume.SizeBytes
	isSameVolume := tested <= given && float64(tested) >= availableWhenNew(given)
	return given > 0 && !isSameVolume
}

// Space returns the bytes that the workload's store requires, and the bytes that the volume has available for
// the store. required is 0 if the size of the store is unknown.
func Space(run *results.Run) (required, available float64) {
	required = run.Workload.RequiredSpace()
	if StandsIn(run) {
		return required, availableWhenNew(run.GivenVolumeSize)
	}
	available = float64(run.Volume.AvailableBytes)
	if run.LiveData {
		// The volume already holds the store or a part of it, so used space counts up to the size of the
		// store.
		storeSize := required * run.Workload.Server.UsableFraction()
		used := float64(run.Volume.SizeBytes) - available
		available += min(storeSize, used)
	}
	return required, available / float64(run.Colocation.OnFileSystem())
}

// LacksSpace reports whether the volume of a run is known to have too little free space for the workload's store.
func LacksSpace(run *results.Run) bool {
	required, available := Space(run)
	return run.VolumeSize() != 0 && required > available
}

// freeSpace fails a volume that LacksSpace. The Value of the finding is the available bytes, and Bound is the required
// bytes.
func freeSpace(run *results.Run) []Finding {
	if !LacksSpace(run) {
		return nil
	}
	required, available := Space(run)
	return []Finding{{Rule: RuleSpace, Outcome: Failed, Value: &available, Bound: required}}
}

// storageLimits warns if the streams outgrow the server's max_file_store or an account's max_file. This is a fault of
// the configuration, so the volume does not fail. The Value of a finding is the limit, and Bound is the bytes that the
// streams need.
func storageLimits(run *results.Run) (findings []Finding) {
	for _, use := range run.Workload.OutgrownLimits() {
		f := Finding{
			Rule: RuleStorageLimit, Outcome: Warned,
			Value: new(float64(use.Limit)), Bound: float64(use.Required()), Storage: &use,
		}
		if use.Account != nil {
			f.Scope = strings.TrimSpace("account " + use.Account.Name)
		}
		findings = append(findings, f)
	}
	return findings
}

// tooManyAssets warns if a server has more replicated streams and consumers than max_ha_assets. The Value of the finding
// is the limit, and Bound is their number.
func tooManyAssets(run *results.Run) []Finding {
	limit := run.Workload.Server.MaxHAAssets
	if limit == 0 || run.Workload.HAAssets() <= limit {
		return nil
	}
	return []Finding{{Rule: RuleAssets, Outcome: Warned, Value: new(float64(limit)), Bound: float64(run.Workload.HAAssets())}}
}

// ExceededSettings returns the findings on the limits in nats.conf that a load exceeds.
func ExceededSettings(load workload.Workload) []Finding {
	run := &results.Run{Workload: load}
	return slices.Concat(storageLimits(run), tooManyAssets(run))
}

// Setting returns the name of the limit in nats.conf that f is about, or "".
func (f Finding) Setting() string {
	switch f.Rule {
	case RuleStorageLimit:
		return f.Storage.Setting()
	case RuleAssets:
		return "max_ha_assets"
	}
	return ""
}
