package measure

// CPUBudget is the share of the CPUs that an emulation of the workload may use. Above this share, latency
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
)
