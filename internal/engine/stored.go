package engine

// The dimension "store" is evaluated by the restart time of a server, which is measured on
// small stores and extrapolated.

import (
	"slices"
	"strconv"
	"time"

	"storebench/internal/engine/runner"
	"storebench/results"
	"storebench/results/measure"
)

// storedParameter is the number of bytes in each stream of a restarted server.
const storedParameter = "stored"

// crashRestarts returns, for each store format among steps, a step that restarts after a kill.
// The server then reads its whole store, not just the last blocks. Each round restarts once, so
// that it yields one time to extrapolate from.
func crashRestarts(steps []*runner.Step) []*runner.Step {
	var all []*runner.Step
	seen := map[string]bool{}
	for _, s := range steps {
		format := s.Parameters["cipher"] + " " + s.Parameters["compression"]
		if s.Parameters[storedParameter] == "" || s.Parameters["of"] != "server" || seen[format] {
			continue
		}
		restart, err := withParameter(s, variantWithSuffix(s, "after a kill"), "state", "killed")
		if err != nil {
			continue // the probe has no such state
		}
		restart.Duration = time.Millisecond
		seen[format], all = true, append(all, restart)
	}
	return all
}

// withBothCiphers adds the encrypted or unencrypted counterpart of each step, unless the user
// chose a cipher.
func (o Options) withBothCiphers(steps []*runner.Step) []*runner.Step {
	const cipher = "cipher"
	if slices.ContainsFunc(o.Set, func(ov Override) bool { return ov.Parameter == cipher }) {
		return steps
	}
	all := slices.Clone(steps)
	for _, s := range steps {
		other := "none"
		if s.Parameters[cipher] == other {
			other = "chacha"
		}
		same := func(known *runner.Step) bool {
			return known.Parameters[cipher] == other && known.Parameters["compression"] == s.Parameters["compression"]
		}
		if added, err := withParameter(s, variantWithSuffix(s, cipher+"="+other), cipher, other); err == nil && !slices.ContainsFunc(all, same) {
			all = append(all, added)
		}
	}
	return all
}

// storeFormat returns the parameters that distinguish the store dimensions of a search.
func storeFormat(s *runner.Step) map[string]string {
	format := map[string]string{"cipher": s.Parameters["cipher"]}
	if compression := s.Parameters["compression"]; compression != "none" {
		format["compression"] = compression
	}
	return format
}

func streamsOf(s *runner.Step) float64 {
	streams, _ := strconv.Atoi(s.Parameters["streams"])
	return float64(max(1, streams))
}

// storedBytes returns the total size of the step's streams.
func storedBytes(s *runner.Step) float64 {
	var each measure.Size
	if each.UnmarshalText([]byte(s.Parameters[storedParameter])) != nil {
		return 0
	}
	return float64(each) * streamsOf(s)
}

// A check measures storeSizes stores, each twice the size of the last. The largest is at most
// maxStoreSize within the profile's own budget, and at most maxStoreFraction of the free space.
const (
	storeSizes       = 3
	maxStoreSize     = 256 << 20
	maxStoreFraction = .25
)

// storeTime is how long those restarts take on a healthy volume.
const storeTime = 15 * time.Second

// addStoreSteps adds restarts from which that of the workload's store can be extrapolated.
func (d *profileDriver) addStoreSteps(r *runner.Runner, free int64) {
	store, err := lookupDimension("store", Dimensions())
	dim := store.result(d.profile.Workload)
	if err != nil || dim.Required == 0 {
		return
	}
	longer := max(1, float64(d.req.Budget)/float64(d.profile.MaxDuration))
	largest := min(dim.Required, longer*maxStoreSize, maxStoreFraction*float64(free))
	if whole := float64(int64(largest) >> 22 << 22); whole > 0 { // makes all sizes whole MiB
		largest = whole
	}
	for _, base := range affectedSteps(r.Steps, dim, d.profile.Thresholds) {
		at := 1 + slices.IndexFunc(r.Steps, func(s *runner.Step) bool { return s.Name == base.Name })
		for i := range storeSizes {
			size := float64(int64(largest) >> (storeSizes - 1 - i))
			s, err := withValue(base, dim, size)
			if err != nil {
				r.Note("%s: %v", base.Title(), err)
				continue
			}
			r.Steps = slices.Insert(r.Steps, at+i, s)
			dim.Points = append(dim.Points, results.Point{Value: size, BaseStep: base.Title(), Step: s.Title()})
		}
	}
	if largest < dim.Required {
		r.Result().Extrapolated = &dim
	}
}
