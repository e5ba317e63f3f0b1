package results

import (
	"cmp"
	"slices"
)

// ServerVolume is what a run measured on one of its volumes, each of which stands for one server of a cluster. The
// times of its recording are by the clock of its own host.
type ServerVolume struct {
	Recording
	VolumeType *VolumeType `json:"volume_type,omitempty"`
}

// Colocation counts the other volumes of a run that compete with one for the resources of a machine.
type Colocation struct {
	SameMachine    int `json:"same_machine,omitempty"`     // for CPUs and memory, of which a container has its own
	SameKernel     int `json:"same_kernel,omitempty"`      // for the disk limits of a virtual machine
	SameFileSystem int `json:"same_file_system,omitempty"` // for free space
	// Queue is the same positive number for the volumes that are on one file system of one kernel, and so have one queue
	// of requests. It is 0 if there is no other such volume.
	Queue int `json:"queue,omitempty"`
}

// OnMachine returns the number of the run's volumes on the machine, including this one.
func (c Colocation) OnMachine() int { return 1 + max(0, c.SameMachine) }

// OnKernel returns the number of the run's volumes in all containers of the machine, including this one.
func (c Colocation) OnKernel() int { return max(c.OnMachine(), 1+c.SameKernel) }

// OnFileSystem returns the number of the run's volumes on the file system, including this one.
func (c Colocation) OnFileSystem() int { return 1 + max(0, c.SameFileSystem) }

// OnQueue returns the number of volumes that have one queue with that of run, including its own.
func (run *Run) OnQueue() (volumes int) {
	for _, v := range run.Whole().Volumes {
		if v.Colocation.Queue > 0 && v.Colocation.Queue == run.Colocation.Queue {
			volumes++
		}
	}
	return max(1, volumes)
}

// Whole returns the run of all volumes if run is that of one of them, and otherwise run.
func (run *Run) Whole() *Run { return cmp.Or(run.PartOf, run) }

// Together reports whether several volumes were tested together, in run or in the run that it is a part of.
func (run *Run) Together() bool { return len(run.Whole().Volumes) > 1 }

// Location returns what was tested: the path of a volume, the names of several, or the address of a cluster.
func (run *Run) Location() string { return run.Whole().Volume.Path }

// VolumeName returns the path of the volume of a recording, or its name in a run with Volumes.
func (r *Recording) VolumeName() string { return cmp.Or(r.Name, r.Volume.Path) }

// EachVolume returns a run for each of the Volumes, which can be evaluated like the check of a single volume. A run
// without Volumes is the only element.
func (run *Run) EachVolume() (runs []*Run) {
	if len(run.Volumes) == 0 {
		return []*Run{run}
	}
	for _, v := range run.Volumes {
		runs = append(runs, run.onVolume(v))
	}
	return runs
}

// onVolume returns the run with the measurements of v.
func (run *Run) onVolume(v ServerVolume) *Run {
	one := *run
	one.PartOf = run
	one.Recording = v.Recording
	one.Volumes = nil
	one.VolumeType = v.VolumeType
	one.ID = run.ID
	one.RecordedVerdict = run.RecordedVerdict
	one.Labels = run.Labels
	one.Assumptions = run.Assumptions
	one.Notes = slices.Concat(run.Notes, v.Notes)
	one.Incidents = slices.Concat(v.Incidents, run.Incidents)
	return &one
}
