package k8s

import (
	"errors"
	"fmt"
	"math"

	"k8s.io/apimachinery/pkg/api/resource"

	"storebench/internal/engine"
	"storebench/internal/k8s/manifest"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/capacity"
)

// CheckFit returns an error if a check does not fit the claim or the memory limit of job. The error
// states the required sizes. memory is the bytes that the pod needs.
func CheckFit(job manifest.Job, check *engine.Prepared, memory int64) error {
	w := check.Run.Workload
	scratch, err := check.MinVolumeSize()
	if err != nil {
		return fmt.Errorf("after --: %w", err)
	}
	stored := capacity.VolumeSize(w)
	if check.Run.GivenVolumeSize > job.ClaimBytes { // the claim stands in for a larger volume
		stored = 0
	}

	var errs []error
	if claim := roundUp(max(scratch, stored)); job.ClaimBytes < claim {
		purpose := "this check"
		if stored > scratch {
			purpose = "a store of " + workload.Sum(w, workload.StreamGroup.Allocation).Human()
			if w.ReservesMoreThanStored() {
				purpose += ", including what max_bytes reserves"
			}
		}
		errs = append(errs, fmt.Errorf("a claim of %s is too small for %s: use at least --size %s",
			formatQuantity(job.ClaimBytes), purpose, formatQuantity(claim)))
	}
	if job.MemoryBytes > 0 && job.MemoryBytes < memory {
		errs = append(errs, fmt.Errorf("a memory limit of %s is too small for this check: "+
			"set resources.limits.memory to at least %s with --overrides",
			formatQuantity(job.MemoryBytes), formatQuantity(memory)))
	}
	return errors.Join(errs...)
}

// roundUp rounds bytes up to a multiple of 64 MiB, or of 1 GiB above 4 GiB.
func roundUp(bytes float64) int64 {
	unit := float64(64 << 20)
	if bytes > 4<<30 {
		unit = 1 << 30
	}
	return int64(min(math.Ceil(bytes/unit)*unit, 1<<62))
}

// formatQuantity formats bytes as Kubernetes does, with the shorter of a binary and a decimal suffix.
func formatQuantity(bytes int64) string {
	binary := resource.NewQuantity(bytes, resource.BinarySI).String()
	decimal := resource.NewQuantity(bytes, resource.DecimalSI).String()
	if len(decimal) < len(binary) {
		return decimal
	}
	return binary
}
