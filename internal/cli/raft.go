package cli

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
	"storebench/internal/worker"
)

// raftFlags say what the Raft groups of a run are made of, as typed.
type raftFlags struct{ natsServer, memoryDir string }

func (f *raftFlags) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.natsServer, "nats-server", "", "run the test cluster with the nats-server binary at `PATH`, 2.10 or newer (default: built in)")
	flags.StringVar(&f.memoryDir, "memory-dir", "", "`DIR` for the test cluster's other servers (default: /dev/shm)")
}

// apply puts the flags into the options of a run. It asks the program for its
// version.
func (f *raftFlags) apply(cmd *cobra.Command, o *engine.Options) error {
	if err := checkNamed(cmd, "nats-server", "memory-dir"); err != nil {
		return err
	}
	o.MemoryDir = f.memoryDir
	if f.natsServer == "" {
		return nil
	}
	path, version, err := findProgram(cmd.Context(), f.natsServer)
	if err != nil {
		return err
	}
	o.Server = engine.Server{Program: path, Version: version, Chooses: !natsfs.PrefersLeader(version), NoRaftz: !natsfs.HasRaftz(version)}
	if !natsfs.TakesSlots(version) {
		o.Server.Slots, _, err = natsfs.SlotsOf(version, o.CPUs)
	}
	return asUsage(err)
}

// findProgram is where the program of a --nats-server lies, and its version.
func findProgram(ctx context.Context, program string) (path, version string, err error) {
	if path, err = filepath.Abs(program); err != nil {
		return "", "", usagef("--nats-server %s: %w", program, err)
	}
	version, err = worker.Call[string](ctx, path, askVersion, path)
	return path, version, err
}

// askVersion is the name of the work.
const askVersion = "ask-version"

// sendVersion is the worker's side. The program that it runs ends with ctx.
func sendVersion(ctx context.Context, path string, out *worker.Encoder) error {
	version, err := natscluster.ProgramVersion(ctx, path)
	if err != nil {
		return usagef("--nats-server: %w", err)
	}
	out.Send(version)
	return nil
}

// checkNamed refuses flags that were given as nothing, as an unset variable of a
// script gives them.
func checkNamed(cmd *cobra.Command, names ...string) error {
	for _, name := range names {
		flag := cmd.Flags().Lookup(name)
		given := []string{flag.Value.String()}
		if list, is := flag.Value.(interface{ GetSlice() []string }); is {
			given = list.GetSlice()
		}
		for _, value := range given {
			if flag.Changed && strings.TrimSpace(value) == "" {
				return usagef("--%s is given as %q: name one, or leave the flag out", name, value)
			}
		}
	}
	return nil
}
