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

// format is the version of the result's document.
const format = 1

// Result is what the power cuts of a log have shown of a volume.
type Result struct {
	Format   int                `json:"powercut"`
	Verified time.Time          `json:"verified"`
	Volume   volume.Fingerprint `json:"volume"`
	Cuts     []Cut              `json:"cuts"`
	Broken   int                `json:"broken_lines,omitempty"` // of the log
}

// Cut is what one power cut has shown.
type Cut struct {
	Test    string    `json:"test"`
	Started time.Time `json:"started,omitzero"`
	Seconds float64   `json:"seconds"` // from the test's beginning to the last that the log has of it
	End     string    `json:"end,omitempty"`
	Status  Status    `json:"status"`
	Why     string    `json:"why,omitempty"`
	Kinds   []Outcome `json:"kinds,omitempty"`
	// Cache is what became of the device's cache: lost, as in a power cut, or kept. It is empty where a
	// flush came in between.
	Cache string `json:"device_cache,omitempty"`
}

// Status is how a cut ended.
type Status string

// The statuses.
const (
	Lost     Status = "lost"     // something that was acknowledged
	Kept     Status = "kept"     // all of it
	Untested Status = "untested" // nothing was shown
)

// Outcome is what became of the operations of a kind. Where earlier ones are replaced by later ones,
// only the newest are looked for.
type Outcome struct {
	Kind         string `json:"kind"`
	Title        string `json:"title"`
	Acknowledged uint64 `json:"acknowledged"`
	Checked      uint64 `json:"checked"`
	Missing      uint64 `json:"missing"`
	Disordered   uint64 `json:"out_of_order"` // missing, though later ones are there
	Damaged      uint64 `json:"damaged"`      // torn, or unreadable
	// First and Last are when the first and the last one of these was acknowledged, in seconds before
	// the end of the log.
	First    float64   `json:"first_lost_seconds,omitempty"`
	Last     float64   `json:"last_lost_seconds,omitempty"`
	Unsynced *Unsynced `json:"unsynced,omitempty"`
	Error    string    `json:"error,omitempty"` // why nothing could be read
}

// Lost is how many operations are not there as they were acknowledged.
func (o Outcome) Lost() uint64 { return o.Missing + o.Disordered + o.Damaged }

// Unsynced is what became of what was written after the last sync, as far as it can be found again.
type Unsynced struct {
	Written uint64 `json:"written"`
	Lost    uint64 `json:"lost"`
	// Seconds is how long before the end of the log the first of them was written.
	Seconds float64 `json:"lost_seconds"`
}

// Of are the cuts with a status.
func (r *Result) Of(s Status) []Cut {
	return slices.DeleteFunc(slices.Clone(r.Cuts), func(c Cut) bool { return c.Status != s })
}

// ReadResult reads the document of a result.
func ReadResult(name string) (*Result, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("open the result of storebench powercut verify: %w", err)
	}
	defer f.Close()
	var r Result
	err = json.NewDecoder(io.LimitReader(f, maxResult)).Decode(&r)
	if err != nil || r.Format != format {
		return nil, errors.Join(fmt.Errorf("%s is no result of storebench powercut verify -o json", name), err)
	}
	return &r, nil
}

// maxResult is the length in bytes of the longest document, which thousands of cuts do not reach.
const maxResult = 64 << 20

// Persistence is what the cuts say of the volume that they were made on. An error says why they say
// nothing of this one.
func (r *Result) Persistence(here volume.Fingerprint) (system.Persistence, error) {
	lost, kept := r.Of(Lost), r.Of(Kept)
	same, known := r.Volume.Same(here)
	switch {
	case !known:
		return system.Persistence{}, errors.New("whether they were on this volume cannot be told: its file system shows no UUID")
	case !same:
		return system.Persistence{}, errors.New("they were on another file system or disk")
	case len(lost)+len(kept) == 0:
		return system.Persistence{}, errors.New("none of them tested anything")
	}
	p := system.Persistence{State: system.PersistenceTested, How: measure.Plural(len(kept), "power cut") + " lost nothing"}
	tested := append(lost, kept...)
	if len(lost) > 0 {
		p = system.Persistence{State: system.NotPersistent, How: fmt.Sprintf("%d of %s lost acknowledged data", len(lost), measure.Plural(len(tested), "power cut"))}
	}
	last := slices.MaxFunc(tested, func(a, b Cut) int { return a.Started.Compare(b.Started) })
	if !last.Started.IsZero() {
		p.How += ", last on " + last.Started.Format(time.DateOnly)
	}
	spared := 0 // as by a reset
	for _, c := range kept {
		if c.Cache == string(controlKept) {
			spared++
		}
	}
	if spared > 0 && len(lost) == 0 {
		p.How += fmt.Sprintf("; %d did not test the device's cache", spared)
	}
	return p, nil
}

// confidence is that of what several cuts without a loss say.
const confidence = 0.95

// LossAtMost is the share of all power cuts that can lose something, at most, after so many that lost
// nothing.
func LossAtMost(kept int) float64 { return 1 - math.Pow(1-confidence, 1/float64(kept)) }

// CutsToFind is how many cuts find, as surely, a volume that loses something in this share of them.
func CutsToFind(share float64) int { return int(math.Ceil(math.Log(1-confidence) / math.Log(1-share))) }
