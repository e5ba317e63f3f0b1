package volume

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// MarkerName is the file that makes a directory storebench's own.
const MarkerName = "storebench-scratch.json"

// markerMagic tells a marker from another JSON file of the same name.
const markerMagic = "storebench-scratch-1"

// markerLimit bounds in bytes what is read of a marker.
const markerLimit = 64 << 10

// scratchPrefix and the run's id are the name of a scratch directory.
const scratchPrefix = "storebench-"

// ScratchName is what the scratch directory of a run is called.
func ScratchName(run string) string { return scratchPrefix + run }

// runOf returns the id of the run that a scratch directory is named after, or "" for any
// other name.
func runOf(name string) string {
	id, ok := strings.CutPrefix(name, scratchPrefix)
	if !ok || !runIDs.MatchString(id) {
		return ""
	}
	return id
}

// NamedAsScratch says whether a path ends as that of a scratch directory does.
func NamedAsScratch(path string) bool { return runOf(filepath.Base(path)) != "" }

// Marker says whose scratch directory it is.
type Marker struct {
	// Magic is set by CreateScratch.
	Magic string `json:"magic"`
	// Version is storebench's own.
	Version string    `json:"version"`
	RunID   string    `json:"run_id"`
	Started time.Time `json:"started"`
	// PID is the process that stands for the run: when it is gone, so is the
	// run. CreateScratch takes the calling process's when it is 0.
	PID int `json:"pid"`
	// BootID and PIDNamespace say where PID means something: on this start of
	// this machine, in this container. CreateScratch sets them; both are empty
	// where the operating system has none.
	BootID       string `json:"boot_id,omitempty"`
	PIDNamespace string `json:"pid_namespace,omitempty"`
	// Bytes is the most that the run takes of the volume.
	Bytes int64 `json:"bytes,omitempty"`
	// Canary says that it is no run's but that of a canary, whose small writes disturb
	// no measurement: runs and canaries may live in one directory.
	Canary bool `json:"canary,omitempty"`
	// Keep says that the directory outlives its run: it goes when somebody names it.
	Keep bool `json:"keep,omitempty"`
	// Open says that others could write to the directory from the beginning, as on a file
	// system without permissions. CreateScratch sets it.
	Open bool `json:"open,omitempty"`
}

// runIDs are safe as a part of a file name everywhere. newRunIDs are those of NewRunID.
var (
	runIDs    = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$`)
	newRunIDs = regexp.MustCompile(`^(watch-|powercut-)?[0-9]{8}T[0-9]{6}Z-[0-9a-f]{4}$`)
)

// NewRunID makes the id of a run that starts now. kind is empty, "watch-" for a canary, or
// "powercut-".
func NewRunID(kind string, now time.Time) string {
	return fmt.Sprintf("%s%s-%04x", kind, now.UTC().Format("20060102T150405Z"), rand.N(1<<16))
}

// complete fills in what CreateScratch knows better than its caller.
func (m Marker) complete() (Marker, error) {
	if !runIDs.MatchString(m.RunID) {
		return m, fmt.Errorf("run id %q: want 1 to 64 letters, digits, - or _, the first a letter or digit", m.RunID)
	}
	m.Magic = markerMagic
	m.BootID = BootID()
	m.PIDNamespace = pidNamespace()
	if m.PID == 0 {
		m.PID = os.Getpid()
	}
	if m.Started.IsZero() {
		m.Started = time.Now()
	}
	m.Started = m.Started.UTC().Round(0)
	return m, nil
}

func (m Marker) String() string {
	return fmt.Sprintf("run %s, process %d, started %s", m.RunID, m.PID, m.Started.Format(time.RFC3339))
}

// sameMachine reports whether the run was on this machine since its last start,
// so that the locks of its processes are seen here.
func (m Marker) sameMachine() bool {
	return m.BootID != "" && m.BootID == BootID()
}

// dead reports whether the marker's process is provably gone.
func (m Marker) dead() bool {
	return m.sameMachine() && m.PIDNamespace != "" && m.PIDNamespace == pidNamespace() && !processLives(m.PID)
}

func parseMarker(data []byte) (Marker, error) {
	var m Marker
	if len(data) > markerLimit {
		return Marker{}, fmt.Errorf("%w: too long", ErrUnmarked)
	}
	if err := json.Unmarshal(data, &m); err != nil {
		return Marker{}, fmt.Errorf("%w: %w", ErrUnmarked, err)
	}
	if m.Magic != markerMagic {
		return Marker{}, fmt.Errorf("%w: magic is %q", ErrUnmarked, m.Magic)
	}
	return m, nil
}
