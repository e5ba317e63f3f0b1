package cli

import (
	"context"
	"errors"
	"io"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/cmderr"
	"storebench/internal/doctor"
	"storebench/internal/doctor/checkup"
	"storebench/internal/doctor/servers"
)

// doctorFlags are the flags of doctor.
type doctorFlags struct {
	doctor.Options
	bundle string
	redact bool
	to     destination // of the bundle
}

func newDoctor() *cobra.Command {
	out := outputs{private: true, activity: "looking at servers, logs and stores, twice"}
	f := doctorFlags{Options: doctor.Options{Tool: tool(), Waiting: workerIdle}}
	cmd := &cobra.Command{
		Use:   "doctor [WHAT...]",
		Short: "Look at running nats-servers and say what is wrong, why, and what to do",
		Long: `Look at running nats-servers, their logs, a store and this machine, and put all of it
together into one diagnosis: the likely cause first, what speaks for and against it, what was
not looked at, what to do in the next five minutes, and what to change afterwards.

WHAT is what you have at hand; doctor finds out itself what it is: logs, a store, a volume, a
server's monitoring port such as nats-0:8222, a heap profile, an archive of 'nats audit gather',
a nats.conf, also in a ConfigMap, or a bundle of --out.

Each part is optional. Without any, the nats-servers of this machine are looked at. Servers
elsewhere are asked at their monitoring ports (--monitor), or all of a cluster through the
system account (--context, or --server and --creds), as the nats CLI does it. Each endpoint is
asked twice, with a deadline of its own: one that hangs is a sign itself.

Nothing is changed, and nothing written but by --probe. --out keeps what was looked at for a
ticket, without messages, their subjects, keys and credentials: a bundle, which is diagnosed again
without any server.

Exit codes follow the first word: 0 CLEAR or WARNING, 3 FAILING, whether or not storage is to
blame (with --fail-on warn also WARNING), 4 UNKNOWN; 1 nothing could be looked at, or the tool
failed, 2 usage, 130 Ctrl-C.`,
		Example: `  storebench doctor
  storebench doctor nats-0.log nats-1.log /var/lib/nats nats-0:8222
  storebench doctor --monitor http://nats-0:8222 --monitor http://nats-1:8222 --monitor http://nats-2:8222
  storebench doctor --context system --log nats-0.log --log nats-1.log
  storebench doctor --store /var/lib/nats --probe 5s --out bundle.tar.zst
  storebench doctor bundle.tar.zst -o markdown=incident.md`,
		SuggestFor: []string{"diagnose", "status", "health", "audit"},
		RunE: func(cmd *cobra.Command, args []string) error {
			alone, err := f.AddArgs(cmd.Context(), args)
			if err != nil {
				return err
			}
			if err := f.check(cmd, alone, args); err != nil {
				return err
			}
			if out.isInput(f.to.file, f.bundle, "out") {
				return usagef("--out %s: it would replace what this command reads: name another file", f.bundle)
			}
			if err := out.check(cmd.Context()); err != nil {
				return err
			}
			if alone == doctor.KindProfile {
				return showHeap(cmd, &out, &servers.Heap{}, args[0], false, nil)
			}
			// What large clusters answer stays in memory: half as much garbage is enough beside it.
			defer debug.SetGCPercent(debug.SetGCPercent(50))
			var seen *checkup.Seen
			err = cmderr.Interruptible(cmd.Context(), func() (err error) {
				if alone == doctor.KindBundle {
					seen, err = doctor.ReadBundle(cmd.Context(), args[0])
				} else {
					seen, err = f.Collect(cmd.Context())
				}
				return err
			})
			if err != nil {
				return err
			}
			c := checkup.Check(seen)
			writeErr := out.write(cmd.Context(), cmd.OutOrStdout(), pageRenderer(c))
			if f.bundle != "" {
				writeErr = errors.Join(writeErr, f.writeBundle(cmd.Context(), c))
			}
			return finalError(writeErr, statusExitError(c.Verdict, out.failOn == failWarn))
		},
	}
	out.addTo(cmd, pageFormats)
	flags := cmd.Flags()
	flags.StringArrayVar(&f.Monitors, "monitor", nil, "a server's monitoring port, such as http://nats-0:8222 (repeatable)")
	flags.StringVar(&f.Context, "context", "", "a context of the nats CLI that logs in to the system account")
	flags.StringVar(&f.Server, "server", "", "a server's address for clients, such as nats://nats-0:4222, to log in to the system account")
	flags.StringVar(&f.Creds, "creds", "", "the credentials file for --server")
	flags.StringArrayVar(&f.Logs, "log", nil, "a log of a server (repeatable), as storebench logs takes it")
	flags.StringVar(&f.Store, "store", "", "a store directory on this machine, as storebench inspect takes it")
	flags.DurationVar(&f.Probe, "probe", 0, "flush small writes beside the --store for so long; it stops when that hurts")
	flags.DurationVar(&f.Interval, "interval", 5*time.Second, "how long after the first look the second one is")
	flags.StringVar(&f.bundle, "out", "", "keep what was looked at in this file, such as bundle.tar.zst")
	flags.BoolVar(&f.redact, "redact", false, "in the file of --out, put numbers in the place of the names of accounts, streams and consumers")
	out.addFailOn(cmd)
	return cmd
}

// check finds every mistake before anything is looked at.
func (f *doctorFlags) check(cmd *cobra.Command, alone doctor.Kind, args []string) error {
	live := f.Store != "" || f.Server != "" || f.Context != "" || len(f.Logs)+len(f.Monitors) > 0
	switch {
	case alone != "" && live:
		return usagef("%s is diagnosed alone: leave out --monitor, --server, --context, --log and --store", args[0])
	case f.Server != "" && f.Context != "":
		return usagef("--server and --context both say how to log in: give one")
	case f.Creds != "" && f.Server == "":
		return usagef("--creds goes with --server")
	case f.Probe != 0 && f.Store == "":
		return usagef("--probe writes beside a store: say which with --store")
	case f.Probe != 0 && f.Probe < 3*time.Second:
		return usagef("--probe %v: it takes at least 3s", f.Probe)
	case f.Interval < 0:
		return usagef("--interval %v: it takes a time such as 5s", f.Interval)
	case f.redact && f.bundle == "":
		return usagef("--redact is about the file of --out")
	case f.bundle == "":
		return nil
	}
	var err error
	if f.to, err = findDestination(cmd.Context(), f.bundle); err == nil && f.to.file == "" {
		return usagef("--out %s: name a file, as the diagnosis goes to stdout", f.bundle)
	}
	return err
}

// writeBundle keeps what was looked at. It names streams and has lines of logs, so a new file
// is for its owner alone.
func (f *doctorFlags) writeBundle(ctx context.Context, c *checkup.Checkup) error {
	data, err := encodeFile(f.to.file, func(w io.Writer) error { return checkup.WriteBundle(w, c, f.redact) })
	switch {
	case err != nil:
		return err
	case f.to.open != nil:
		return f.to.writeOpen(data)
	}
	return save(ctx, f.to.file, data, privateMode)
}
