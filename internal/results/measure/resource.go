package measure

// CPUBudget is the fraction of the CPUs that an emulation of the workload may use. Above this fraction, latency
// reflects the CPUs rather than the volume.
const CPUBudget = 0.6

// Resource is a resource of the test machine that limits how much of a workload can run.
type Resource string

// The resources of a machine.
const (
	ResourceCPUs      Resource = "CPUs"
	ResourceMemory    Resource = "memory"
	ResourceSpace     Resource = "space"
	ResourceSetupTime Resource = "setup-time"
	ResourceDuration  Resource = "duration"
)

var resourceTitles = map[Resource]string{
	ResourceCPUs:      "this machine's CPUs",
	ResourceMemory:    "this machine's memory",
	ResourceSpace:     "free space",
	ResourceSetupTime: "the setup time",
	ResourceDuration:  "--duration",
}

// Title returns the name of r in reports.
func (r Resource) Title() string { return resourceTitles[r] }
