package cli

import (
	"errors"
	"fmt"
	"io"
	"path"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/doctor"
	"storebench/internal/doctor/logs"
	"storebench/internal/page"
	"storebench/results/render"
)

func newLogs() *cobra.Command {
	out := outputs{private: true, activity: "reading the logs"}
	var since, until, node string
	var follow bool
	cmd := &cobra.Command{
		Use:   "logs FILE... | -",
		Short: "Turn nats-server logs into a diagnosis",
		Long: `Read the logs of nats-server 2.10 and later and say what happened, since when, on
which nodes, how certain that is, and what to do. It changes nothing and needs no
server. Files may be rotated, in any order, of several nodes, compressed (gzip,
zstd), and as collectors write them: Docker, containerd, kubectl, stern, syslog,
journald, Loki, Fluent Bit; or as zerolog, zap, logrus and slog print what a nats-server
within another program logs. The node is known from the collector, from the server's
start lines, or from the name of the file.

--follow keeps reading the files, also after they are rotated, or the pipe. It shows the
diagnosis again when its findings, their nodes or their certainty change.
It ends with Ctrl-C, or with the pipe. Files of -o are written anew each time.
A file that gives no answer for 8 s is a finding.

Exit codes follow the first word: 0 CLEAR or WARNING, 3 FAILING, whether or not storage is
to blame (with --fail-on warn also WARNING), 4 UNKNOWN: these logs do not show the cause, or
hold a warning that nobody knows; 1 the tool failed, 2 usage, or no line is nats-server's,
130 Ctrl-C before there was a diagnosis.`,
		Example: `  storebench logs /var/log/nats/*.log*
  kubectl logs -l app.kubernetes.io/name=nats --prefix --tail=-1 | storebench logs -
  journalctl -u nats-server -o short-iso | storebench logs - --since 2h
  kubectl logs -f -l app.kubernetes.io/name=nats --prefix --max-log-requests 10 | storebench logs --follow -
  storebench logs n0.log n1.log n2.log.gz --node n1 -o markdown=incident.md -o json=incident.json`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			lines, err := newLogFilter(since, until, node, time.Now())
			if err != nil {
				return err
			}
			if err := out.check(cmd.Context()); err != nil {
				return err
			}
			if follow {
				return followLogs(cmd, lines, args, &out)
			}
			if err := doctor.ReadLogs(cmd.Context(), lines, args, cmd.InOrStdin()); err != nil {
				return err
			}
			d := lines.Diagnose()
			return out.diagnose(cmd, d, d.Verdict)
		},
	}
	out.addTo(cmd, pageFormats)
	flags := cmd.Flags()
	flags.StringVar(&since, "since", "", "leave out what came before: a time (2026-11-22T06:30:00Z, \"2026-11-22 06:30\" in UTC), or how long ago (2h)")
	flags.StringVar(&until, "until", "", "leave out what came after")
	flags.StringVar(&node, "node", "", "only nodes whose names fit, such as nats-1 or 'nats-*'")
	flags.BoolVarP(&follow, "follow", "f", false, "keep reading, and show the diagnosis again when it changes")
	out.addFailOn(cmd)
	return cmd
}

// newLogFilter makes the logs of a time and of nodes.
func newLogFilter(since, until, node string, now time.Time) (*logs.Lines, error) {
	lines := &logs.Lines{}
	for _, bound := range []struct {
		flag, text string
		at         *time.Time
	}{{"--since", since, &lines.Since}, {"--until", until, &lines.Until}} {
		at, err := parseTime(bound.text, now)
		if err != nil {
			return nil, usagef("%s %q: it takes a time such as 2026-11-22T06:30:00Z or \"2026-11-22 06:30\" (UTC), or how long ago, such as 2h", bound.flag, bound.text)
		}
		*bound.at = at
	}
	if !lines.Since.IsZero() && !lines.Until.IsZero() && lines.Until.Before(lines.Since) {
		return nil, usagef("--until lies before --since")
	}
	if node == "" {
		return lines, nil
	}
	if _, err := path.Match(node, ""); err != nil {
		return nil, usagef("--node %q: %w", node, err)
	}
	lines.Node = func(name string) bool {
		fits, _ := path.Match(node, name)
		return fits
	}
	return lines, nil
}

// parseTime reads a time, or a duration before now.
func parseTime(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if ago, err := time.ParseDuration(text); err == nil && ago >= 0 {
		return now.Add(-ago), nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02 15:04", "2006-01-02"} {
		if at, err := time.Parse(layout, text); err == nil {
			return at, nil
		}
	}
	return time.Time{}, errors.New("no time")
}

// followLogs runs logs --follow. The terminal shows the whole diagnosis the first and the last
// time, and only its first lines in between.
func followLogs(cmd *cobra.Command, lines *logs.Lines, names []string, out *outputs) error {
	for _, o := range out.parsed {
		if o.open != nil {
			return usagef("-o %s=%s: --follow writes the diagnosis anew each time, which needs a file", o.format.Name, o.destination)
		}
	}
	stdout := cmd.OutOrStdout()
	write := func(d *logs.Diagnosis, again, final bool) (err, fatal error) {
		err = out.write(cmd.Context(), stdout, func(format render.Format, w io.Writer) (err error) {
			if w != stdout {
				return page.Write(w, format.Name, d)
			}
			defer func() { fatal = errors.Join(fatal, err) }()
			if again && format.Name == "text" {
				if _, err := fmt.Fprintf(w, "\n── %s UTC ──\n", time.Now().UTC().Format(time.DateTime)); err != nil {
					return err
				}
				if !final {
					return page.Page{Lines: d.Page().Lines}.Text(w)
				}
			}
			return page.Write(w, format.Name, d)
		})
		return err, fatal
	}
	warn := func(err error) { fmt.Fprintf(cmd.ErrOrStderr(), "storebench: %s\n", errorText(err)) }
	d, writeErr, err := doctor.Follow(cmd.Context(), lines, names, cmd.InOrStdin(), doctor.FollowOutput{Write: write, Warn: warn})
	if err != nil {
		return errors.Join(err, writeErr)
	}
	return finalError(writeErr, statusExitError(d.Verdict, out.failOn == failWarn))
}
