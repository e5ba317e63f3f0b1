package results

// This file fills in the facts that earlier versions did not record, or recorded elsewhere. No other code knows the age
// of a file. A file keeps its Rules when it is written again, so it is completed in the same way whenever it is read.

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

// firstReleaseRules is the File.Rules of the first release.
const firstReleaseRules = 35

// firstReleaseThresholds are the IDs of the built-in failure thresholds of the first release.
var firstReleaseThresholds = []string{
	"backlog", "iops_share", "throughput_share", "writeback_wait", "io_stall.max", "election.max", "block_write.max",
	"block_write.p99", "stream_utilization", "write_full_state_sync.max", "fsync.p50", "publish_rate",
	"publish_ack.max", "leaders_lost", "failed_publishes", "get.max", "undelivered_percent",
}

// migrate fills in the fields that the version which wrote f did not have.
func (f File) migrate() error {
	if f.Bench != nil && f.Rules == 0 {
		migrateBench(f.Bench)
	}
	// Earlier versions missed some secrets when they recorded the command.
	f.Recording().Command = cmderr.WithoutSecrets(f.Recording().Command)
	for _, run := range f.Runs() {
		run.Command = cmderr.WithoutSecrets(run.Command)
		migrateCatchup(run)
	}
	if f.mayOmitThresholds() {
		for _, run := range f.Runs() {
			run.Omitted = slices.DeleteFunc(profiles.Omitted(run.Thresholds, run.BuiltInThresholds()), isAddedLater)
		}
	}
	if f.Rules < firstReleaseRules && f.Check != nil && f.Check.Gate() == nil {
		return migrateBaseline(f.Check.Volumes[0])
	}
	return nil
}

// migrateBench completes a benchmark that records no Rules. Two kinds of those exist, and only the later one has
// thresholds. The block writes of the earlier one did not wait for the writeback.
func migrateBench(b *Bench) {
	if b.Thresholds != nil {
		return
	}
	b.Thresholds = profiles.ForVolume(b.Workload)
	b.CachedBlockWrites = slices.ContainsFunc(b.Cases, func(c BenchCase) bool { return c.Metric == metrics.BlockWrite })
}

// migrateCatchup sets the size of a catch-up's only stream, if its load has none, to the most that a round copied.
func migrateCatchup(run *Run) {
	load := run.StepOf(metrics.CatchupSpeed).Load
	if load == nil || len(load.Streams) != 1 || load.Stored() > 0 {
		return
	}
	stream := &load.Streams[0]
	for _, speed := range run.Rounds.Readings(metrics.CatchupSpeed) {
		if speed.Value != nil {
			stream.Stored = max(stream.Stored, units.Size(*speed.Value*speed.Elapsed))
		}
	}
}

// mayOmitThresholds reports whether a file without Run.Omitted may lack a threshold that was required at its time. Its
// verdict would then be Incomplete or worse. Builds before the first release required other thresholds, so only
// Incomplete shows that one of theirs was missing.
func (f File) mayOmitThresholds() bool {
	verdict := f.Recording().RecordedVerdict
	if f.Rules > firstReleaseRules || verdict == nil {
		return false
	}
	return *verdict == Incomplete || *verdict > Incomplete && f.Rules == firstReleaseRules
}

func isAddedLater(t profiles.Threshold) bool { return !slices.Contains(firstReleaseThresholds, t.ID()) }

// savedBaseline is the comparison of a check with one earlier run, which files had in place of a Gate.
type savedBaseline struct {
	Started   time.Time
	Threshold *float64
	Status    Status
	Changes   []struct {
		ID, Name  string
		Unit      units.Unit
		Base, New struct{ Median float64 }
		Outcome   ChangeOutcome
		Status    Status
	}
}

// migrateBaseline sets the Gate of a check from its savedBaseline, if it has one.
func migrateBaseline(run *Run) error {
	if !bytes.Contains(run.Saved, []byte(`"baseline"`)) { // decoding the file again is slow
		return nil
	}
	var file struct {
		Check struct{ Baseline *savedBaseline }
	}
	if err := json.Unmarshal(run.Saved, &file); err != nil || file.Check.Baseline == nil {
		return err
	}
	saved := file.Check.Baseline
	run.Gate = &Gate{
		Status: saved.Status, Threshold: saved.Threshold,
		Baseline: Baseline{Earlier: 1, Comparable: 1, Good: 1, Latest: saved.Started},
	}
	for _, c := range saved.Changes {
		change := Change{ID: c.ID, Name: c.Name, Unit: c.Unit, Base: c.Base.Median, New: c.New.Median, Outcome: WithinNoise}
		switch {
		case c.Status != Pass:
			change.Outcome = Regressed
		case c.Outcome == Better, c.Outcome == Worse:
			change.Outcome = c.Outcome
		}
		run.Gate.Changes = append(run.Gate.Changes, change)
	}
	return nil
}

// defaultDurations are the durations that the built-in profiles have had in any release.
var defaultDurations = map[string][]string{
	"raft":                  {"1m17s", "1m13s", "1m6s"},
	"quick":                 {"29s", "34s"},
	"incident-slow-storage": {"1m20s", "1m16s", "1m9s"},
	"incident-catchup":      {"6m", "22m"},
	"soak":                  {"1h"},
}

// DurationSetting describes the duration that the user chose. It is the same for the defaults of all releases.
func (p Profile) DurationSetting() string {
	candidates := []string{p.Name}
	if defaultDurations[p.Name] == nil { // a user's profile usually inherits its duration from one of these
		candidates = []string{"raft", "quick"}
	}
	for _, name := range candidates {
		if slices.Contains(defaultDurations[name], p.Duration.String()) {
			return "the default of " + name
		}
	}
	return p.Duration.String()
}
