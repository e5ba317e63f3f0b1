package cli

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/nats/natscluster"
	"storebench/internal/worker"
)

// raftFlags configure the test cluster.
type raftFlags struct{ natsServer, memoryDir string }

func (f *raftFlags) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.natsServer, "nats-server", "", "run the test cluster with the nats-server binary at `PATH`, 2.10 or newer (default: built in)")
	flags.StringVar(&f.memoryDir, "memory-dir", "", "`DIR` for the test cluster's other servers (default: /dev/shm)")
}

// apply sets the cluster options. It runs the --nats-server binary to get its version.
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
	o.Server, err = engine.NewServer(path, version, o.CPUs)
	return err
}

// findProgram returns the absolute path and the version of a nats-server binary.
func findProgram(ctx context.Context, program string) (path, version string, err error) {
	if path, err = filepath.Abs(program); err != nil {
		return "", "", usagef("--nats-server %s: %w", program, err)
	}
	version, err = worker.Call[string](ctx, path, askVersion, path)
	return path, version, err
}

// askVersion names the worker task that sendVersion handles.
const askVersion = "ask-version"

// sendVersion runs in the worker. The binary is killed when ctx ends.
func sendVersion(ctx context.Context, path string, out *worker.Encoder) error {
	version, err := natscluster.ProgramVersion(ctx, path)
	if err != nil {
		return usagef("--nats-server: %w", err)
	}
	out.Send(version)
	return nil
}

// checkNamed rejects flags with an empty value, as from an unset shell variable.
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
