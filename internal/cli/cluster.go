package cli

import (
	"context"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
	"storebench/internal/worker"
)

// clusterFlags configure the test cluster.
type clusterFlags struct{ natsServer, memoryDir string }

func (f *clusterFlags) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.natsServer, "nats-server", "", "run the test cluster with the nats-server binary at `PATH`, 2.10 or newer (default: built in)")
	flags.StringVar(&f.memoryDir, "memory-dir", "", "`DIR` for the test cluster's other servers (default: /dev/shm)")
}

// apply sets the cluster options. It runs the --nats-server binary to get its version.
func (f *clusterFlags) apply(cmd *cobra.Command, o *engine.Options) error {
	if err := rejectEmpty(cmd, "nats-server", "memory-dir"); err != nil {
		return err
	}
	o.MemoryDir = f.memoryDir
	if f.natsServer == "" {
		return nil
	}
	path, version, err := findServerBinary(cmd.Context(), f.natsServer)
	if err != nil {
		return err
	}
	o.Server, err = engine.NewServer(path, version, o.CPUs)
	return err
}

// findServerBinary returns the absolute path and the version of a nats-server binary.
func findServerBinary(ctx context.Context, binary string) (path, version string, err error) {
	if path, err = filepath.Abs(binary); err != nil {
		return "", "", usagef("--nats-server %s: %w", binary, err)
	}
	version, err = worker.Call[string](ctx, path, readServerVersion, path)
	return path, version, err
}

// readServerVersion names the worker handler sendVersion.
const readServerVersion = "read-server-version"

// sendVersion runs the nats-server binary at path in a worker, and sends its version. The binary
// is killed when ctx is done.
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
