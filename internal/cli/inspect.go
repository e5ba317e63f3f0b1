package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/doctor"
	"storebench/internal/doctor/store"
	"storebench/internal/engine/sysinfo"
	"storebench/internal/nats/defect"
	"storebench/internal/nats/rehearsal"
	"storebench/internal/nats/storedir"
	"storebench/internal/page"
	"storebench/internal/worker"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/render"
)

// inspectFlags are the flags of inspect.
type inspectFlags struct {
	storedir.Options
	top, slots   int
	run, version string
	maxRead      string
	rehearsal    rehearseFlags
}

func newInspect() *cobra.Command {
	out := outputs{private: true}
	var flags inspectFlags
	cmd := &cobra.Command{
		Use:   "inspect STOREDIR",
		Short: "Show what a JetStream store holds, and what a restart or an election will cost",
		Long: `Read a JetStream store directory of nats-server 2.10 to 2.15, of a live or a stopped
server: streams, consumers, Raft groups, leftovers; what a restart, a sync or an
election will cost; which known defects of nats-server it may set off; and what should
be changed. STOREDIR is the store_dir of nats.conf or the directory jetstream in it.
Nothing is opened for writing, no link is followed, no key is asked for but by --rehearse.
Run it as the user of nats-server.

For an encrypted stream it shows files, sizes and ages, but not messages and subjects;
the configuration comes from the last snapshot of the meta group, if there is one.
Only --deep reads the blocks. That is load on the volume, so it stops when its reads
become slow, and reports what it has read. A volume that gives no answer for 8 s is a failing finding.

With --rehearse a real nats-server starts on a copy-on-write view of the store, without a
network: as it is, and as after a crash. It says what will be there, how long that takes and
how much memory. The store stays as it is, also that of a live server. This takes Linux 5.12,
and root or the owner of the store.

Exit codes: 0 nothing failing, 3 a failing finding (with --fail-on warn also a warning),
1 something could not be read, or --deep was stopped (the rest is reported), or the tool
failed, 2 usage, or STOREDIR is no store.`,
		Example: `  storebench inspect /var/lib/nats
  storebench inspect /var/lib/nats/jetstream --account ORDERS --top 5
  storebench inspect /var/lib/nats --stream ORDERS --deep --max-read 20MB/s
  storebench inspect /var/lib/nats --io-semaphore 16 --run run.json -o json=store.json
  storebench inspect /var/lib/nats --nats-version 2.10.25
  storebench inspect /var/lib/nats --rehearse --nats-config /etc/nats.conf
  storebench inspect /var/lib/nats --rehearse --nats-server /usr/local/bin/nats-server`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			on, err := flags.check(cmd.Context())
			if err == nil {
				err = out.check(cmd.Context())
			}
			var rehearse rehearsal.Options
			if err == nil {
				rehearse, err = flags.rehearsal.options(cmd, flags.Options)
			}
			if err != nil {
				return err
			}
			show := newProgress(os.Stderr, false, "looking at the store")
			here, _ := sysinfo.Machine(cmd.Context(), "")
			i, err := doctor.StoreTask{Dir: args[0], Options: flags.Options, Volume: on, Servers: here.Servers}.Inspect(cmd.Context(), show.setStatus)
			show.end()
			if err == nil {
				err = flags.rehearse(cmd.Context(), i, rehearse)
			}
			if errors.Is(err, worker.ErrTimeout) {
				i, err = store.Hung(args[0], err.Error()), nil
			}
			if err != nil {
				return err
			}
			if flags.rehearsal.servers != nil {
				i.Server.Version = rehearse.Server.Version
			}
			i.Server.Version, i.Top = cmp.Or(flags.version, i.Server.Version), flags.top
			i.AddDefects()
			writeErr := out.write(cmd.Context(), cmd.OutOrStdout(), func(f render.Format, w io.Writer) error {
				if f.Name == "csv" {
					return i.CSV(w)
				}
				return page.Write(w, f.Name, i)
			})
			return finalError(writeErr, inspectionCode(i, out.failOn == failWarn))
		},
	}
	out.addTo(cmd, []string{"text", "json", "html", "markdown", "csv"})
	f := cmd.Flags()
	f.StringVar(&flags.Account, "account", "", "only accounts whose names fit, such as ORDERS or 'A*'")
	f.StringVar(&flags.Stream, "stream", "", "only streams whose names fit")
	f.BoolVar(&flags.Deep, "deep", false, "read every block that is not encrypted, check each record's checksum and count what a start would load")
	f.StringVar(&flags.maxRead, "max-read", "50MB/s", "how fast --deep reads; 0 for no limit")
	f.IntVar(&flags.top, "top", 20, "rows of each table in text; 0 for all")
	f.IntVar(&flags.slots, "io-semaphore", 0, "the server's I/O slots, by which elections are judged; 0 for not known")
	f.StringVar(&flags.version, "nats-version", "", "the version whose known defects count, such as 2.12.4 (default: that of the server on this store)")
	f.StringVar(&flags.run, "run", "", "a saved run of this volume, to give the costs in seconds, too")
	out.addFailOn(cmd)
	flags.rehearsal.addTo(cmd)
	return cmd
}

// check finds every mistake before the store is read, and returns what is known of its
// volume.
func (f *inspectFlags) check(ctx context.Context) (store.Volume, error) {
	on := store.Volume{Slots: f.slots}
	for flag, pattern := range map[string]string{"--account": f.Account, "--stream": f.Stream} {
		if _, err := path.Match(pattern, ""); err != nil {
			return on, usagef("%s %q: %w", flag, pattern, err)
		}
	}
	var rate measure.Size
	if err := rate.UnmarshalText([]byte(strings.TrimSuffix(f.maxRead, "/s"))); err != nil {
		return on, usagef("--max-read %q: %w", f.maxRead, err)
	}
	f.MaxRead = int64(rate)
	if f.top < 0 || f.slots < 0 {
		return on, usagef("--top and --io-semaphore take numbers that are not negative")
	}
	if f.version != "" && !defect.IsVersion(f.version) {
		return on, usagef("--nats-version %q: it takes a release such as 2.12.4, as nats-server --version prints it", f.version)
	}
	if f.run != "" {
		run, err := readRun(ctx, f.run)
		if err != nil {
			return on, err
		}
		if on.Run = doctor.FiguresOf(run); on.Run == (store.Figures{}) {
			return on, usagef("--run %s: the run has none of the figures that the costs are computed from (the profiles raft and full have all)", f.run)
		}
	}
	return on, nil
}

// inspectionCode is the exit code of an inspection.
func inspectionCode(i *store.Inspection, failOnWarn bool) error {
	switch {
	case i.Status == results.Fail, i.Status == results.Warn && failOnWarn:
		return codeError(exitFail)
	case i.Store.Unread.Count > 0, i.Store.Deep != nil && i.Store.Deep.Stopped != nil, i.Rehearsal != nil && i.Rehearsal.Stopped != "":
		return codeError(exitTool)
	}
	return nil
}
