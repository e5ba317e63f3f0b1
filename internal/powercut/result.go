package powercut

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"time"

	"storebench/internal/sys/volume"
	"storebench/results/measure"
	"storebench/results/system"
)

// formatVersion is the version of the result's JSON format.
const formatVersion = 1

// Result is the verification of all power cuts in a log.
type Result struct {
	Format   int                `json:"powercut"`
	Verified time.Time          `json:"verified"`
	Volume   volume.Fingerprint `json:"volume"`
	Cuts     []Cut              `json:"cuts"`
	Broken   int                `json:"broken_lines,omitempty"` // of the log
}

// Cut is the verification of one power cut.
type Cut struct {
	Test    string    `json:"test"`
	Started time.Time `json:"started,omitzero"`
	Seconds float64   `json:"seconds"` // from the start of the test to its last line in the log
	End     string    `json:"end,omitempty"`
	Status  Status    `json:"status"`
	Why     string    `json:"why,omitempty"`
	Kinds   []Outcome `json:"kinds,omitempty"`
	// Cache is "lost" or "kept" for the device's cache, or empty if a later flush makes that unknown.
	Cache string `json:"device_cache,omitempty"`
}

// Status is the outcome of a cut.
type Status string

// The statuses.
const (
	Lost     Status = "lost"     // acknowledged data was lost
	Kept     Status = "kept"     // all acknowledged data survived
	Untested Status = "untested" // the cut proves nothing
)

// Outcome counts the lost operations of one kind, among those that were not yet overwritten.
type Outcome struct {
	Kind         string `json:"kind"`
	Title        string `json:"title"`
	Acknowledged uint64 `json:"acknowledged"`
	Checked      uint64 `json:"checked"`
	Missing      uint64 `json:"missing"`
	Disordered   uint64 `json:"out_of_order"` // missing, though later ones are there
	Damaged      uint64 `json:"damaged"`      // torn, or unreadable
	// First and Last are when the first and last lost operations were acknowledged, in seconds before the
	// end of the log.
	First    float64   `json:"first_lost_seconds,omitempty"`
	Last     float64   `json:"last_lost_seconds,omitempty"`
	Unsynced *Unsynced `json:"unsynced,omitempty"`
	Error    string    `json:"error,omitempty"` // why nothing could be read
}

// Lost returns the number of acknowledged operations that are missing or damaged.
func (o Outcome) Lost() uint64 { return o.Missing + o.Disordered + o.Damaged }

// Unsynced counts the operations that were written after the last sync.
type Unsynced struct {
	Written uint64 `json:"written"`
	Lost    uint64 `json:"lost"`
	// Seconds is the time from the first lost operation to the end of the log.
	Seconds float64 `json:"lost_seconds"`
}

// Of returns the cuts with status s.
func (r *Result) Of(s Status) []Cut {
	return slices.DeleteFunc(slices.Clone(r.Cuts), func(c Cut) bool { return c.Status != s })
}

// ReadResult reads a result from a JSON file.
func ReadResult(name string) (*Result, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("open the result of storebench powercut verify: %w", err)
	}
	defer f.Close()
	var r Result
	err = json.NewDecoder(io.LimitReader(f, maxResultBytes)).Decode(&r)
	if err != nil || r.Format != formatVersion {
		return nil, errors.Join(fmt.Errorf("%s is no result of storebench powercut verify -o json", name), err)
	}
	return &r, nil
}

// maxResultBytes is enough for thousands of cuts.
const maxResultBytes = 64 << 20

// Durability summarizes the cuts for the volume here. It returns an error if they were made on another
// volume or tested nothing. If the volume cannot be identified, only a loss counts.
func (r *Result) Durability(here volume.Fingerprint) (system.Durability, error) {
	lost, kept := r.Of(Lost), r.Of(Kept)
	same, known := r.Volume.Same(here)
	switch {
	case !known && len(lost) == 0:
		return system.Durability{}, errors.New("whether they were on this volume cannot be told: its file system shows no UUID")
	case known && !same:
		return system.Durability{}, errors.New("they were on another file system or disk")
	case len(lost)+len(kept) == 0:
		return system.Durability{}, errors.New("none of them tested anything")
	}
	p := system.Durability{State: system.DurabilityTested, Reason: measure.Plural(len(kept), "power cut") + " lost nothing"}
	tested := append(lost, kept...)
	if len(lost) > 0 {
		p = system.Durability{State: system.NotDurable, Reason: fmt.Sprintf("%d of %s lost acknowledged data", len(lost), measure.Plural(len(tested), "power cut"))}
	}
	last := slices.MaxFunc(tested, func(a, b Cut) int { return a.Started.Compare(b.Started) })
	if !last.Started.IsZero() {
		p.Reason += ", last on " + last.Started.Format(time.DateOnly)
	}
	cacheKept := 0 // such as after a reset
	for _, c := range kept {
		if c.Cache == string(controlKept) {
			cacheKept++
		}
	}
	if cacheKept > 0 && len(lost) == 0 {
		p.Reason += fmt.Sprintf("; %d did not test the device's cache", cacheKept)
	}
	return p, nil
}

// confidence is the level of MaxLossProbability and CutsToDetect.
const confidence = 0.95

// MaxLossProbability returns the upper confidence bound of the probability that a cut loses data, after
// kept cuts without loss.
func MaxLossProbability(kept int) float64 { return 1 - math.Pow(1-confidence, 1/float64(kept)) }

// CutsToDetect returns the number of cuts needed to detect a volume that loses data with probability p
// per cut.
func CutsToDetect(p float64) int { return int(math.Ceil(math.Log(1-confidence) / math.Log(1-p))) }
