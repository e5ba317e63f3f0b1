package engine

import (
	"slices"
	"strconv"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// storedParameter is how many bytes each stream holds of a server that is restarted.
const storedParameter = "stored"

// killed are the restarts among some steps as they are after a kill: a server reads all that it
// stores then, and after a clean stop the last blocks alone. Those that differ only in how much
// that is are one. A round restarts once, so that it has one time, which can be extrapolated.
func killed(steps []*plannedStep) []*plannedStep {
	var all []*plannedStep
	kinds := map[string]bool{}
	for _, s := range steps {
		if s.Parameters[storedParameter] == "" || s.Parameters["of"] != "server" {
			continue
		}
		kind := s.Parameters["cipher"] + " " + s.Parameters["compression"]
		if kinds[kind] {
			continue
		}
		again, err := s.with(s.and("after a kill"), "state", "killed")
		if err != nil {
			continue // it has no such state
		}
		again.Duration = time.Millisecond
		kinds[kind], all = true, append(all, again)
	}
	return all
}

// eachCipher adds to restarts those of a store that is not encrypted, or is, unless the user
// says which it is.
func (o Options) eachCipher(steps []*plannedStep) []*plannedStep {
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
		has := func(known *plannedStep) bool {
			return known.Parameters[cipher] == other && known.Parameters["compression"] == s.Parameters["compression"]
		}
		if more, err := s.with(s.and(cipher+"="+other), cipher, other); err == nil && !slices.ContainsFunc(all, has) {
			all = append(all, more)
		}
	}
	return all
}

// stored is how the step stores, which tells one dimension of stores from another.
func (s *plannedStep) stored() map[string]string {
	with := map[string]string{"cipher": s.Parameters["cipher"]}
	if compression := s.Parameters["compression"]; compression != "none" {
		with["compression"] = compression
	}
	return with
}

// eachStores is what a stream of the step holds where all together hold so many bytes.
func (s *plannedStep) eachStores(bytes float64) string {
	streams, _ := strconv.Atoi(s.Parameters["streams"])
	return measure.Size(bytes / float64(max(1, streams))).String()
}

// stores is how many bytes all streams of the step hold together.
func (s *plannedStep) stores() float64 {
	var each measure.Size
	if each.UnmarshalText([]byte(s.Parameters[storedParameter])) != nil {
		return 0
	}
	streams, _ := strconv.Atoi(s.Parameters["streams"])
	return float64(each) * float64(max(1, streams))
}

// What a check measures of a store that is too large for it: stores of so many sizes, each
// twice as large as the one before, the largest at most so large in the profile's own budget,
// and all of them in at most this share of the room.
const (
	storeSizes   = 3
	largestStore = 256 << 20
	storeShare   = .25
)

// storeTime is what the restarts of these stores take on a healthy volume.
const storeTime = 15 * time.Second

// addStored adds steps with smaller stores than the workload has, from which its restart can
// be extrapolated.
func (e *engine) addStored(room int64) {
	store, err := dimensionOf("store", Dimensions())
	d := store.of(e.req.Profile.Workload)
	if err != nil || d.Asked == 0 {
		return
	}
	longer := max(1, float64(e.req.Budget)/float64(e.req.Profile.Budget))
	largest := min(d.Asked, longer*largestStore, storeShare*float64(room))
	if whole := float64(int64(largest) >> 22 << 22); whole > 0 { // all sizes are whole MiB
		largest = whole
	}
	for _, base := range e.plan.about(d, e.run.Profile.Limits) {
		at := 1 + slices.IndexFunc(e.plan.steps, func(s *plannedStep) bool { return s.Name == base.Name })
		for i := range storeSizes {
			size := float64(int64(largest) >> (storeSizes - 1 - i))
			s, err := base.at(d, size)
			if err != nil {
				e.record("%s: %v", base.Title(), err)
				continue
			}
			e.plan.steps = slices.Insert(e.plan.steps, at+i, s)
			e.total += s.Rounds
			d.Points = append(d.Points, results.Point{Value: size, Of: base.Title(), Step: s.Title()})
		}
	}
	if largest < d.Asked {
		e.run.Extrapolated = &d
	}
}
