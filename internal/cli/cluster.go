package cli

import (
	"context"
	"os"
	"path/filepath"

	"storebench/internal/nats/natsfs"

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
	if err := rejectEmpty(cmd, "nats-server", "memory-dir"); err != nil {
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
	version, err = worker.Call[string](ctx, path, readServerVersion, path)
	return path, version, err
}

// readServerVersion names the worker task that sendVersion handles.
const readServerVersion = "ask-version"

// sendVersion runs in the worker. The binary is killed when ctx ends.
func sendVersion(ctx context.Context, path string, out *worker.Encoder) error {
	version, err := natscluster.ProgramVersion(ctx, path)
	if err != nil {
		return usagef("--nats-server: %w", err)
	}
	out.Send(version)
	return nil
}

// newRaftServer returns the hidden command that runs one node of the test cluster.
func newRaftServer() *cobra.Command {
	return &cobra.Command{
		Use:    natscluster.Command,
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return natscluster.Serve(os.Stdin, os.Stdout, natsfs.ServeNode)
		},
	}
}
