package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/doctor/store"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/rehearsal"
	"storebench/internal/nats/storedir"
	"storebench/internal/sys/linux"
	"storebench/internal/worker"
	"storebench/results/measure"
)

// rehearseFlags are the flags of inspect that rehearse a restart.
type rehearseFlags struct {
	wanted  bool
	servers []string
	config  string
	memory  string
	time    time.Duration
}

// defaultRehearsalMemory is the default memory limit of the rehearsed server.
const defaultRehearsalMemory = 2 << 30

func (f *rehearseFlags) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.BoolVar(&f.wanted, "rehearse", false, "start a real nats-server on a copy-on-write view of the store, and say what will be there after a restart and after a crash")
	flags.StringArrayVar(&f.servers, "nats-server", nil, "with --rehearse: the nats-server program of this store (default: v"+natsfs.TestedVersion+", linked in); also tries whether the store can go from it to v"+natsfs.TestedVersion+", or to a second program named so, and back")
	flags.StringVar(&f.config, "nats-config", "", "with --rehearse: the server's nats.conf, for the key of an encrypted store")
	flags.StringVar(&f.memory, "max-memory", "", "with --rehearse: the memory that a server may take, and as much again for what it writes (default: 2GiB, or half of what is free)")
	flags.DurationVar(&f.time, "max-time", 10*time.Minute, "with --rehearse: how long all starts may take")
}

// options validates the flags and returns the rehearsal's options.
func (f *rehearseFlags) options(cmd *cobra.Command, of storedir.Options) (o rehearsal.Options, err error) {
	o = rehearsal.Options{Account: of.Account, Stream: of.Stream, Server: rehearsal.Server{Version: natsfs.TestedVersion}, Time: f.time}
	for _, name := range []string{"nats-server", "nats-config", "max-memory", "max-time"} {
		if cmd.Flags().Changed(name) && !f.wanted {
			return o, usagef("--%s is for --rehearse: give that, too", name)
		}
	}
	if err := rejectEmpty(cmd, "nats-server", "nats-config", "max-memory"); err != nil || !f.wanted {
		return o, err
	}
	if len(f.servers) > 2 || f.time <= 0 {
		return o, usagef("--nats-server can be given twice at most, and --max-time takes a time above 0, such as 10m")
	}
	var servers []rehearsal.Server
	for _, program := range f.servers {
		path, version, err := findProgram(cmd.Context(), program)
		if err != nil {
			return o, err
		}
		servers = append(servers, rehearsal.Server{Program: path, Version: version})
	}
	if servers = append(servers, o.Server); len(servers) > 1 {
		o.Server = servers[0]
		if servers[1].Version != o.Server.Version {
			o.Other = &servers[1]
		}
	}
	if f.config != "" {
		if o.Config, err = filepath.Abs(f.config); err != nil {
			return o, usagef("--nats-config: %w", err)
		}
	}
	o.Memory, err = f.memoryLimit()
	return o, err
}

// memoryLimit returns the server's memory limit in bytes.
func (f *rehearseFlags) memoryLimit() (int64, error) {
	if f.memory == "" {
		if free := linux.Host.AvailableMemory(); free > 0 {
			return min(defaultRehearsalMemory, free/2), nil
		}
		return defaultRehearsalMemory, nil
	}
	var size measure.Size
	if err := size.UnmarshalText([]byte(f.memory)); err != nil {
		return 0, usagef("--max-memory %q: %w", f.memory, err)
	}
	if size < rehearsal.LeastMemory {
		return 0, usagef("--max-memory %s: nats-server does not start with less than %d MiB", f.memory, rehearsal.LeastMemory>>20)
	}
	return int64(size), nil
}

// rehearsalTask asks for a rehearsal.
type rehearsalTask struct {
	Dir     string            `json:"dir"`
	Options rehearsal.Options `json:"options"`
}

// rehearseRestart is the name of the worker handler.
const rehearseRestart = "rehearse"

// sendRehearsal is the worker's side.
func sendRehearsal(ctx context.Context, t rehearsalTask, out *worker.Encoder) error {
	report, err := rehearsal.Run(ctx, t.Dir, t.Options, (&worker.Progress{Out: out}).Report)
	if errors.Is(err, rehearsal.ErrKey) {
		return usagef("%w", err)
	}
	if err == nil {
		out.Send(worker.ProgressEvent[rehearsal.Report]{Result: report})
	}
	return err
}

// rehearse adds a rehearsal to an inspection.
func (f *inspectFlags) rehearse(ctx context.Context, i *store.Inspection, opts rehearsal.Options) error {
	if !f.rehearsal.wanted {
		return nil
	}
	show := newProgress(os.Stderr, false, "rehearsing a restart")
	const grace = 2 * worker.ExitGrace // its view goes with the worker
	report, err := worker.CallWithProgress[rehearsal.Report](ctx, i.Store.Dir, rehearseRestart, rehearsalTask{i.Store.Dir, opts}, grace, show.setStatus)
	show.end()
	if err != nil {
		return err
	}
	i.AddRehearsal(report)
	return nil
}

// newRehearsal is the hidden command that is the first process of a view, or, with a
// configuration, the nats-server linked into this program.
func newRehearsal() *cobra.Command {
	return &cobra.Command{
		Use:    rehearsal.Command + " [CONFIG]",
		Hidden: true,
		Args:   cobra.MaximumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return natsfs.RunProgram(args[0])
			}
			return rehearsal.Serve(os.Stdin, os.Stdout)
		},
	}
}
