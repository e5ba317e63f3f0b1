package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/results"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

// memoryFlags describe the memory of a server. A zero value means that the flag was not given.
type memoryFlags struct {
	memory     units.Size
	goMemLimit units.Size
}

func (f *memoryFlags) addTo(cmd *cobra.Command) {
	command.AddFlag(cmd, &f.memory, "memory-limit", command.StorageSize, "memory limit of each server, such as 8GiB"+
		"\n. The verdict then requires that a server can run and catch up in `SIZE`. "+
		"Without it, this machine's memory is used to estimate cache hits")
	command.AddFlag(cmd, &f.goMemLimit, "gomemlimit", command.StorageSize, "the servers' GOMEMLIMIT `SIZE`, if you set one"+
		"\n. A server needs less memory if that is at most 90% of --memory-limit")
	markRare(cmd, "gomemlimit")
}

// applyTo sets the memory of a saved check, or of the check and the trials of a plan, if a flag was given.
func (f *memoryFlags) applyTo(file results.File) error {
	if *f == (memoryFlags{}) {
		return nil
	}
	if file.Bench != nil || file.Runs()[0].ChecksCluster() {
		return cmderr.Usagef("--memory-limit and --gomemlimit apply only to the check or the plan of a volume")
	}
	for _, run := range file.Runs() {
		limits := run.Workload
		limits.Server.GoMemLimit = cmp.Or(f.goMemLimit, limits.Server.GoMemLimit)
		if f.memory > 0 {
			limits.Server.SetMemory(f.memory)
		}
		if limits.RandomReadThroughput() != run.Workload.RandomReadThroughput() {
			return cmderr.Usagef("--memory-limit changes how many gets and KV puts miss the cache, so that load has not run: " +
				"give the flag to storebench plan FILE instead")
		}
		run.Workload.TakeLimits(limits)
	}
	return nil
}
