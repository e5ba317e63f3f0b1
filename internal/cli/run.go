package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/testcluster"
	"storebench/internal/sys/host"
	"storebench/internal/worker"
	"storebench/profiles"
	"storebench/results"
)

// runFlags are the flags that check, plan and bench share. Each command adds the workload flags that it has.
type runFlags struct {
	workloadFlags
	profile               string
	duration              time.Duration
	natsServer, memoryDir string
	reserve               runner.Reserve
	labels                map[string]string
	out                   outputs

	// loadedProfile is set by a caller that has read the profile, because a pipe cannot be read again.
	loadedProfile *profiles.Profile
}

// addTo adds the flags. durationUsage describes --duration, and formats are those of the report.
func (f *runFlags) addTo(cmd *cobra.Command, durationUsage string, formats []string) {
	f.reserve, f.labels = runner.Reserve{Fraction: 0.05}, map[string]string{}
	cmd.Flags().StringVar(&f.profile, "profile", profiles.Default,
		"`NAME` or file, such as quick or soak\n. It has the base workload, the steps and the thresholds. Built in: "+
			strings.Join(profiles.Names(), ", "))
	addFlag(cmd, &f.duration, "duration", runDuration, durationUsage)
	addFlag(cmd, &f.natsServer, "nats-server", nonEmpty,
		"run the test cluster with the nats-server binary at `PATH`, 2.10 or newer (default: built in)")
	addFlag(cmd, &f.memoryDir, "memory-dir", nonEmpty, "`DIR` for the test cluster's other servers (default: /dev/shm)")
	addFlag(cmd, &f.reserve, "min-free", parseReserve,
		"free space to leave on the volume: a `SIZE` or a percentage (default 5%)")
	cmd.Flags().Var(&parsedValue{set: f.addLabel}, "label", "label the run with `KEY=VALUE` (repeatable)")
	f.out.addTo(cmd, formats)
	f.out.addVerbosityFlags(cmd)
	addHelpAll(cmd)
	markRare(cmd, "nats-server", "memory-dir", "min-free", "label")
}

func (f *runFlags) addLabel(text string) error {
	key, value, ok := strings.Cut(text, "=")
	if _, duplicate := f.labels[key]; duplicate {
		return fmt.Errorf("duplicate key %s", key)
	} else if !ok || key == "" {
		return errors.New("expected KEY=VALUE")
	}
	f.labels[key] = value
	return nil
}

// request returns what the flags say about a run. Its directory is the store_dir of --nats-config, if any.
// ofCluster is set for a running cluster, which has its own server settings.
func (f *runFlags) request(cmd *cobra.Command, ofCluster bool) (req engine.Request, err error) {
	req.Duration, req.Runner = f.duration, runner.Runner{
		MemoryDir: f.memoryDir, Reserve: f.reserve, Tool: toolInfo(), Host: host.Describe(), Labels: f.labels,
	}
	req.Profile = f.loadedProfile
	if req.Profile == nil {
		req.Profile, err = loadProfile(cmd.Context(), f.profile)
		if err != nil {
			return req, fmt.Errorf("--profile: %w", err)
		}
	}
	if f.natsServer != "" {
		if req.Server, err = findServer(cmd.Context(), f.natsServer); err != nil {
			return req, err
		}
		f.version = cmp.Or(f.version, req.Server.Version)
	}
	found, err := f.apply(cmd, &req.Profile.Workload, ofCluster)
	if req.Dir, req.Notes = found.storeDir, found.notes; err != nil || ofCluster {
		return req, err
	}
	engine.ResolveMemory(&req.Profile.Workload, req.Host)
	note, err := engine.ResolveServer(&req.Profile.Workload.Server, runtime.NumCPU())
	if note != "" {
		req.Notes = append(req.Notes, "I/O semaphore: "+note)
	}
	return req, asUsage(err)
}

// volumeRequest is request for a run on the directory in args.
func (f *runFlags) volumeRequest(cmd *cobra.Command, args []string) (req engine.Request, err error) {
	dir := strings.Join(args, "")
	switch {
	case strings.Contains(dir, "://"):
		return req, usagef("expected a directory: only check and clean take a running cluster")
	case dir == "" && f.natsConfig == "":
		return req, usagef("missing DIR: pass a directory on the volume, such as /var/lib/nats")
	}
	if err := natsfs.CheckVersion(); err != nil {
		return req, err
	}
	if req, err = f.request(cmd, false); err != nil {
		return req, err
	}
	if req.Dir = cmp.Or(dir, req.Dir); req.Dir == "" {
		return req, usagef("--nats-config has no store_dir: pass the directory to check")
	}
	return req, nil
}

// findServer returns the absolute path and the version of a nats-server binary.
func findServer(ctx context.Context, binary string) (s runner.Server, err error) {
	if s.Program, err = filepath.Abs(binary); err != nil {
		return s, usagef("--nats-server %s: %w", binary, err)
	}
	s.Version, err = serverVersionTask.Call(ctx, s.Program, s.Program, worker.Timeouts{Idle: worker.IdleTimeout})
	return s, worker.CommandError(ctx, err)
}

// serverVersionTask runs a nats-server binary, which is killed when the worker's context is done.
var serverVersionTask = worker.Define("read-server-version",
	func(ctx context.Context, path string, out worker.Out[string]) error {
		worker.ExitOnCancel(ctx)
		version, err := testcluster.ProgramVersion(ctx, path)
		if err != nil {
			return usagef("--nats-server: %w", err)
		}
		out.Send(version)
		return nil
	})

// inspecting is the first progress message of a run on a volume.
const inspecting = "inspecting the volume"

// runAndReport calls execute with the progress of r on display, writes the report and saves the result. Its error
// carries the exit code.
func (f *runFlags) runAndReport(
	cmd *cobra.Command, r *runner.Runner, message string, execute func(context.Context) (results.File, error),
) error {
	ctx := cmd.Context()
	if err := f.out.prepare(ctx); err != nil {
		return err
	}
	// A closed pipe, as with head or less, must not kill the run: that would lose the result
	// and leave the scratch directory behind.
	signal.Ignore(syscall.SIGPIPE)
	progress := newProgress(os.Stderr, f.out.quiet, message)
	r.Observe = progress.observe
	r.ObserveLive = progress.setLive
	file, err := execute(ctx)
	progress.end()
	if err != nil && ctx.Err() != nil {
		return codeError(exitInterrupted)
	} else if err != nil {
		return err
	}
	report := newRunReport(file)
	writeErr := f.out.write(ctx, cmd.OutOrStdout(), report)
	if writeErr != nil || !f.out.savesResult() {
		saveByDefault(ctx, report.File())
	}
	return finalError(writeErr, runExitError(report, f.out.failOn))
}
