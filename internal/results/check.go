package results

import (
	"cmp"
	"encoding/json"
	"slices"
)

// Check is a check of one workload: on the volumes of one or more servers, or on a running cluster.
type Check struct {
	// Volumes has a run for each volume, in the user's order. It is never empty, and all its runs have the same profile,
	// workload, thresholds and gate. The times of each are by the clock of its own host.
	Volumes []*Run
	// Leader is what the process recorded that kept the volumes in step. It has no rounds, and of its Volume only Path is
	// set, to the names of all. It is nil if that process tested the only volume itself.
	Leader *Recording
}

// NewCheck returns the check of the volumes that a leader kept in step. It adds what the leader has recorded for all
// of them to each of the runs.
func NewCheck(leader *Recording, volumes ...*Run) *Check {
	c := &Check{Volumes: volumes, Leader: leader}
	for _, run := range volumes {
		run.PartOf = c
		run.OwnID = run.ID
		run.ID = leader.ID
		run.Labels = leader.Labels
		run.Assumptions = leader.Assumptions
		run.Notes = slices.Concat(leader.Notes, run.Notes)
		run.Incidents = slices.Concat(run.Incidents, leader.Incidents)
	}
	return c
}

// Whole returns the check that run is a part of, which may have no other.
func (run *Run) Whole() *Check {
	if run.PartOf == nil {
		return &Check{Volumes: []*Run{run}}
	}
	return run.PartOf
}

// Changed returns a copy of the check in which a function has changed a shallow copy of each run.
func (c *Check) Changed(change func(*Run)) *Check {
	changed := &Check{Leader: c.Leader}
	for _, volume := range c.Volumes {
		run := *volume
		if run.PartOf != nil {
			run.PartOf = changed
		}
		change(&run)
		changed.Volumes = append(changed.Volumes, &run)
	}
	return changed
}

// Together reports whether run is one of several volumes that were tested together.
func (run *Run) Together() bool { return len(run.Whole().Volumes) > 1 }

// Location returns what the check of run tested: the path of a volume, the names of several, or the address of a cluster.
func (run *Run) Location() string { return run.Whole().Recording().Volume.Path }

// VolumeName returns the name of the volume of a recording, or its path if it has none.
func (r *Recording) VolumeName() string { return cmp.Or(r.Name, r.Volume.Path) }

// Recording returns the recording that identifies the check, with its times, labels and location.
func (c *Check) Recording() *Recording {
	if c.Leader == nil {
		return &c.Volumes[0].Recording
	}
	return c.Leader
}

// Gate returns the comparison of the check with its history, or nil.
func (c *Check) Gate() *Gate { return c.Volumes[0].Gate }

// SetGate records the comparison of the check with its history.
func (c *Check) SetGate(gate *Gate) {
	for _, run := range c.Volumes {
		run.Gate = gate
	}
}

// AddIncident records an incident that concerns all volumes.
func (c *Check) AddIncident(incident Incident) {
	if c.Leader != nil {
		c.Leader.Incidents = append(c.Leader.Incidents, incident)
	}
	for _, run := range c.Volumes {
		run.Incidents = append(run.Incidents, incident)
	}
}

// storedCheck is a Check in a result file. Without Volumes, its Run is that of the only volume. Otherwise it has the
// leader's recording, and what all runs have in common.
type storedCheck struct {
	Run
	Volumes []storedVolume `json:"volumes,omitempty"`
}

// storedVolume has what differs between the runs of a check.
type storedVolume struct {
	Recording
	VolumeType *VolumeType `json:"volume_type,omitempty"`
}

// check returns the Check that s holds, or nil if s is nil.
func (s *storedCheck) check() *Check {
	if s == nil {
		return nil
	}
	if len(s.Volumes) == 0 {
		return s.Whole()
	}
	var runs []*Run
	for _, v := range s.Volumes {
		run := s.Run
		run.Recording = v.Recording
		run.VolumeType = v.VolumeType
		runs = append(runs, &run)
	}
	return NewCheck(&s.Recording, runs...)
}

// stored is the inverse of storedCheck.check.
func (c *Check) stored() *storedCheck {
	if c == nil {
		return nil
	}
	s := &storedCheck{Run: *c.Volumes[0]}
	if c.Leader == nil {
		return s
	}
	s.Recording = *c.Leader
	s.VolumeType = nil
	for _, run := range c.Volumes {
		own := run.Recording
		own.ID = run.OwnID
		own.Labels = nil
		own.Assumptions = nil
		own.Notes = without(own.Notes, c.Leader.Notes)
		own.Incidents = without(own.Incidents, c.Leader.Incidents)
		s.Volumes = append(s.Volumes, storedVolume{own, run.VolumeType})
	}
	return s
}

func without[T comparable](values, removed []T) []T {
	return slices.DeleteFunc(slices.Clone(values), func(v T) bool { return slices.Contains(removed, v) })
}

// StoredFile is a File as it is encoded, and as docs/run.schema.json describes it.
type StoredFile struct {
	File
	Check *storedCheck `json:"check,omitempty"`
}

func (f File) stored() StoredFile { return StoredFile{f, f.Check.stored()} }

// decode returns the file that data holds.
func decode(data []byte) (File, error) {
	var stored StoredFile
	err := json.Unmarshal(data, &stored)
	stored.File.Check = stored.Check.check()
	return stored.File, err
}
