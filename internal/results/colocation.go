package results

// Colocation counts the other volumes of a run that compete with one for the resources of a machine.
type Colocation struct {
	SameMachine    int `json:"same_machine,omitempty"`     // for CPUs and memory, of which a container has its own
	SameKernel     int `json:"same_kernel,omitempty"`      // for the disk limits of a virtual machine
	SameDisk       int `json:"same_disk,omitempty"`        // for the limits of a volume type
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

// OnDisk returns the number of volumes that have a disk in common with that of run, including its own.
func (run *Run) OnDisk() int { return max(run.OnQueue(), 1+run.Colocation.SameDisk) }

// OnQueue returns the number of volumes that have one queue with that of run, including its own.
func (run *Run) OnQueue() (volumes int) {
	for _, v := range run.Whole().Volumes {
		if v.Colocation.Queue > 0 && v.Colocation.Queue == run.Colocation.Queue {
			volumes++
		}
	}
	return max(1, volumes)
}
