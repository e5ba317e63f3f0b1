// Package doctorcmd is the command doctor.
package doctorcmd

import (
	"context"
	"io"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/doctor"
	"storebench/internal/doctor/diagnosis"
	"storebench/internal/report/page"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

// doctorFlags are the flags of doctor.
type doctorFlags struct {
	doctor.Options
	since, until string // parse converts them to Options.Since and Options.Until
	rss          units.Size
	json         bool
	out          command.Outputs
}

// New returns the command doctor.
func New() *cobra.Command {
	f := &doctorFlags{Options: doctor.Options{WorkerIdle: command.WorkerIdle}, out: command.Outputs{Private: true}}
	cmd := &cobra.Command{
		Use:   "doctor SOURCE...",
		Short: "Find out whether storage is the cause of an incident",
		Long: `Report whether storage is the cause of an incident, on which node, and what to
do next. Nothing is written to the volume. A SOURCE is:

  a nats-server log (- for stdin)
  a monitoring address, such as nats-0:8222
  a store directory, or any directory on a volume
  a heap profile

For a directory, the report shows the file system and free space, device latency
and utilization, kernel and SMART errors, memory pressure, and the blocks of
each stream.

The report starts with the severity. Log messages unrelated to storage are
counted and quoted, not interpreted. With --json, .storage is yes, likely,
unknown or none, and .storage_kind is slow, full, io-error, damaged,
not-persistent, permission or catchup-memory.

Exit codes: 0 CLEAR or WARNING, 1 nothing could be examined, 2 usage, 3 FAILING
(for any cause), 4 UNKNOWN, 130 interrupted.

Guide: docs/diagnosis.md`,
		Example: `  storebench doctor nats-0.log nats-1.log nats-2.log
  kubectl logs -l app.kubernetes.io/name=nats --prefix --tail=-1 | storebench doctor -
  storebench doctor nats-0:8222 nats-1:8222 nats-2:8222 --json
  storebench doctor /var/lib/nats
  storebench doctor heap.pb.gz --rss 77GB`,
		SuggestFor: []string{"diagnose", "status", "health", "logs", "inspect", "heap", "info"},
		RunE:       f.run,
	}
	f.addTo(cmd)
	return cmd
}

func (f *doctorFlags) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.since, "since", "",
		"ignore log lines before `TIME`: 2026-11-22T06:30:00Z, \"2026-11-22 06:30\" (UTC), or an age such as 2h")
	flags.StringVar(&f.until, "until", "", "ignore log lines after `TIME`")
	command.AddFlagWithDefault(cmd, &f.Interval, "interval", 5*time.Second, command.ParseDuration,
		"`TIME` between the two snapshots of each server, and of a directory's device (at least 2s)")
	command.AddFlag(cmd, &f.rss, "rss", command.StorageSize, "resident memory `SIZE` of the server when the heap profile was taken")
	f.out.AddVerbosityFlags(cmd)
	flags.Lookup("verbose").Usage = "also print all evidence, tables and the timeline"
	flags.BoolVar(&f.json, "json", false, "print JSON instead of the text report")
	f.out.AddTo(cmd, command.PageFormats)
	f.out.AddFailOn(cmd)
}

// lowMemoryGCPercent is GOGC while much input is in memory. It trades CPU time for a smaller heap.
const lowMemoryGCPercent = 50

func (f *doctorFlags) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	if err := f.parse(ctx, args, time.Now()); err != nil {
		return err
	}
	if f.json {
		f.out.Specs = append(f.out.Specs, "json")
	}
	if err := f.out.Prepare(ctx); err != nil {
		return err
	}
	previousGCPercent := debug.SetGCPercent(lowMemoryGCPercent) // the responses of a large cluster stay in memory
	defer debug.SetGCPercent(previousGCPercent)
	evidence, err := f.collect(ctx, cmd.InOrStdin())
	if err != nil {
		return err
	}
	report := newDoctorReport(evidence, f.out.Verbose)
	return f.out.WriteDiagnosis(cmd, report, report.Severity.Status())
}

// parse classifies the arguments and validates the flags before anything is collected.
func (f *doctorFlags) parse(ctx context.Context, args []string, now time.Time) (err error) {
	f.Since, err = ParseTime("--since", f.since, now)
	if err != nil {
		return err
	}
	f.Until, err = ParseTime("--until", f.until, now)
	if err != nil {
		return err
	}
	f.Resident = int64(f.rss)
	if err := f.AddArgs(ctx, args); err != nil {
		return err
	}
	switch {
	case !f.Until.IsZero() && f.Until.Before(f.Since):
		return cmderr.Usagef("--until is before --since")
	case len(args) == 0:
		return cmderr.Usagef("specify a log, a monitoring address such as nats-0:8222, a store directory or a heap profile")
	case f.Interval < 0:
		return cmderr.Usagef("--interval %v: expected a duration such as 5s", f.Interval)
	}
	return nil
}

// ParseTime parses the value of flag as a time in UTC, or as a duration before now. The empty
// value is the zero time.
func ParseTime(flag, value string, now time.Time) (time.Time, error) {
	if value == "" {
		return time.Time{}, nil
	}
	if age, err := units.ParseDuration(value); err == nil && age >= 0 {
		return now.Add(-age), nil
	}
	layouts := []string{time.RFC3339, "2006-01-02T15:04:05", time.DateTime, "2006-01-02 15:04", time.DateOnly}
	for _, layout := range layouts {
		if t, err := time.Parse(layout, value); err == nil {
			return t, nil
		}
	}
	return time.Time{}, cmderr.Usagef("%s %q: expected a time such as 2026-11-22T06:30:00Z or \"2026-11-22 06:30\" (UTC), "+
		"or an age such as 2h", flag, value)
}

// collect gathers the evidence from all sources. It returns when ctx is done, even if a read hangs.
func (f *doctorFlags) collect(ctx context.Context, stdin io.Reader) (*doctor.Evidence, error) {
	f.Stdin = stdin
	var evidence *doctor.Evidence
	err := cmderr.Interruptible(ctx, func() (err error) {
		evidence, err = f.Collect(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	return evidence, nil
}

// doctorReport is the output of doctor. With --verbose, its JSON includes the collected data.
type doctorReport struct {
	*diagnosis.Report
	Details *doctor.Evidence `json:"details,omitempty"`
}

func newDoctorReport(evidence *doctor.Evidence, verbose bool) doctorReport {
	r := doctorReport{Report: evidence.Diagnose()}
	if verbose {
		r.Details = evidence
	}
	return r
}

// Page implements document.
func (r doctorReport) Page() page.Page {
	verbose := r.Details != nil
	return r.Report.Page(verbose)
}
