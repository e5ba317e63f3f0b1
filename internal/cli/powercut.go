package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/cmderr"
	"storebench/internal/engine"
	"storebench/internal/input"
	"storebench/internal/page/html"
	"storebench/internal/powercut"
	"storebench/internal/powercut/report"
	"storebench/internal/sys/volume"
	"storebench/internal/worker"
	"storebench/results/system"
)

func newPowercut() *cobra.Command {
	cmd := newParent("powercut", "Test whether a volume keeps through a power cut what it acknowledged (Linux)", newPowercutWrite(), newPowercutVerify())
	cmd.Long = `Only a power cut shows whether a volume keeps what it acknowledged. Write to it, with the log on
another machine; cut the power; start the machine again, and verify.`
	cmd.Example = `  storebench powercut write /data | ssh other 'cat >>acknowledged.log'
  ssh other cat acknowledged.log | storebench powercut verify /data -`
	return cmd
}

// requireLinux returns an error on other systems, which have no boot ID or direct I/O for the
// test.
func requireLinux() error {
	if runtime.GOOS != "linux" {
		return errors.New("a power cut can only be tested on Linux")
	}
	return nil
}

func newPowercutWrite() *cobra.Command {
	interval := powercut.DefaultSyncInterval
	cmd := &cobra.Command{
		Use:   "write DIR",
		Short: "Write to a volume until its power is cut, and print what it acknowledged",
		Long: `Do durable operations on the volume of DIR until the power of this machine is cut, and print each
one after the volume has acknowledged it: appends, overwrites, new files and renames, and what
nats-server stores (messages, plain and encrypted, with sync_interval always and by default; terms
and votes).

THE TEST ENDS WITH A POWER CUT. EVERYTHING ON THIS MACHINE GOES THROUGH IT.

What is printed has to reach another machine; this one never waits for it. Only what arrived
counts. Let it write for 10 s or more, and then take the power away: pull the plug, or switch the
outlet off. A shutdown, a reset, and the end of a virtual machine test something else.

It writes up to 192 MiB to a directory in DIR, which stays. It refuses a volume with JetStream data.`,
		Example: `  storebench powercut write /data | ssh other 'cat >>acknowledged.log'`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := requireLinux(); err != nil {
				return err
			}
			if interval < time.Second {
				return usagef("--sync-interval %v: it takes at least 1s", interval)
			}
			if err := checkLogOutput(cmd.OutOrStdout(), cmd.ErrOrStderr()); err != nil {
				return err
			}
			task := powercut.Task{Dir: args[0], Version: tool().Version, SyncInterval: interval}
			return writeUntilCut(cmd.Context(), task, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	cmd.Flags().DurationVar(&interval, "sync-interval", interval, "how often streams in default mode are synced, as sync_interval in your nats.conf")
	return cmd
}

// checkLogOutput rejects a log that is discarded, and warns about one that would lose power too.
func checkLogOutput(stdout, stderr io.Writer) error {
	f, isFile := stdout.(*os.File)
	if !isFile {
		return nil
	}
	info, err := f.Stat()
	switch {
	case err != nil:
		return err
	case info.Mode()&os.ModeCharDevice != 0:
		return usagef("the log has to be kept on another machine: storebench powercut write DIR | ssh other 'cat >>acknowledged.log'")
	case info.Mode().IsRegular():
		fmt.Fprintln(stderr, "warning: the log is a file of this machine, and its end goes with the power: only the volume itself may lose it")
	}
	return nil
}

// powercutWrite is the name of the worker handler.
const powercutWrite = "powercut-write"

// logTimeout bounds the write of one log line. It is long because ssh may prompt for a password.
const logTimeout = time.Minute

// writeUntilCut runs the writes in a worker and copies its acknowledgements to log.
func writeUntilCut(ctx context.Context, t powercut.Task, log, stderr io.Writer) error {
	fmt.Fprintln(stderr, "this test ends with a power cut; everything on this machine goes through it")
	signal.Ignore(syscall.SIGPIPE) // a broken log pipe is reported as an error
	p, err := worker.Start[powercut.Line]("the volume of "+t.Dir, powercutWrite, t)
	if err != nil {
		return err
	}
	writing, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var last powercut.Line
	err = p.Await(writing, worker.Timeouts{Idle: worker.IdleTimeout}, func(m worker.Message[powercut.Line]) {
		if last = m.Event; last.Begin != nil {
			printBegin(stderr, t.Dir, last)
		}
		if err := writeLogLine(log, last); err != nil {
			stop(err)
		}
	})
	p.Stop(0)
	if last.Test == "" { // it never began
		return worker.CommandError(ctx, err)
	}
	if broken := (logError{}); !errors.As(err, &broken) {
		err = worker.CommandError(ctx, err)
		end := errorText(err)
		if ctx.Err() != nil {
			end = "interrupted"
		}
		_ = writeLogLine(log, powercut.Line{Test: last.Test, At: last.At, End: end}) // the log may be gone
	}
	fmt.Fprintln(stderr, "the test has ended before the power was cut; what the log has can be verified all the same once it was")
	return err
}

func printBegin(stderr io.Writer, dir string, l powercut.Line) {
	for _, where := range l.Begin.Unsearched {
		fmt.Fprintf(stderr, "warning: JetStream data may lie on this volume: %s\n", html.Visible(where))
	}
	fmt.Fprintf(stderr, `writing to %s, which stays
cut the power after 10 s or more; then start the machine, and: storebench powercut verify %s LOG
`, html.Visible(filepath.Join(dir, volume.ScratchName(l.Test))), html.Visible(dir))
}

// logError is a failure to write the log.
type logError struct{ error }

// writeLogLine writes a line with a timeout, since a blocked reader would silently stall the test.
func writeLogLine(log io.Writer, l powercut.Line) error {
	text, err := l.Encode()
	if err != nil {
		return err
	}
	written := make(chan error, 1)
	go func() {
		_, err := log.Write(text)
		written <- err
	}()
	select {
	case err = <-written:
	case <-time.After(logTimeout):
		err = fmt.Errorf("its reader has taken nothing for %v", logTimeout)
	}
	if err != nil {
		return logError{fmt.Errorf("the log is not kept any more: %w", err)}
	}
	return nil
}

// sendPowercut runs in a worker and sends each acknowledgement.
func sendPowercut(ctx context.Context, t powercut.Task, out *worker.Encoder) error {
	err := powercut.Write(ctx, t, func(l powercut.Line) { out.Send(l) })
	if errors.Is(err, volume.ErrUnusable) {
		return asUsage(err)
	}
	return err
}

func newPowercutVerify() *cobra.Command {
	out := outputs{private: true}
	cmd := &cobra.Command{
		Use:   "verify DIR LOG...",
		Short: "Look on a volume for all that it acknowledged before its power was cut",
		Long: `Look on the volume of DIR for all that the log has of storebench powercut write, and say what is
missing, damaged or out of order. LOG is a file, or - for stdin. The cuts of one or several logs are
added up: one that lost something is proof, and those that lost nothing are evidence.

Run it before anything else is started on the volume. It changes nothing but a copy of its own.

Exit codes: 0 nothing was lost, 3 something was, 4 nothing was tested; 1 the tool failed, 2 usage.`,
		Example: `  ssh other cat acknowledged.log | storebench powercut verify /data -
  storebench powercut verify /data acknowledged.log -o json=powercut.json
  storebench check /data --powercut powercut.json`,
		Args: cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cmp.Or(requireLinux(), out.check(cmd.Context())); err != nil {
				return err
			}
			log, err := readPowercutLogs(cmd.Context(), cmd.InOrStdin(), args[1:])
			if err != nil {
				return err
			}
			r, err := worker.Call[*powercut.Result](cmd.Context(), "the volume of "+args[0], powercutVerify, verifyTask{args[0], log})
			if err != nil {
				return err
			}
			v := report.Verification{Result: r, Dir: args[0]}
			return out.diagnose(cmd, v, v.Verdict())
		},
	}
	out.addTo(cmd, pageFormats)
	return cmd
}

func readPowercutLogs(ctx context.Context, stdin io.Reader, names []string) (log powercut.Log, err error) {
	for _, name := range names {
		if err := readPowercutLog(ctx, input.Log{Name: name, Stdin: stdin, IdleTimeout: worker.IdleTimeout}, &log); err != nil {
			return log, err
		}
	}
	if len(log.Tests) == 0 {
		return log, usagef("%s: no line is from storebench powercut write", names[0])
	}
	return log, nil
}

func readPowercutLog(ctx context.Context, file input.Log, log *powercut.Log) error {
	f, err := file.Open(ctx)
	if err != nil {
		return err
	}
	defer f.Close()
	in, err := input.Decompress(f)
	if err == nil {
		err = cmderr.Interruptible(ctx, func() error { return log.Read(in) })
	}
	if err != nil {
		return fmt.Errorf("%s: %w", file.Name, err)
	}
	return nil
}

// powercutVerify is the name of the worker handler.
const powercutVerify = "powercut-verify"

type verifyTask struct {
	Dir string       `json:"dir"`
	Log powercut.Log `json:"log"`
}

// sendVerification runs in a worker and verifies the volume against the log.
func sendVerification(ctx context.Context, t verifyTask, out *worker.Encoder) error {
	if info, err := os.Stat(t.Dir); err != nil || !info.IsDir() {
		return usagef("%s is no directory: name the one that the test was made in", t.Dir)
	}
	r, err := powercut.Verify(ctx, t.Dir, t.Log)
	if err == nil {
		out.Send(r)
	}
	return err
}

// The names of the worker handlers of addPowerCuts.
const (
	readPowercut    = "read-powercut"
	findFingerprint = "find-fingerprint"
)

// addPowerCuts adds the power loss test in file to req, or a note on why it does not apply to the
// volume. A hung volume is not an error here: the run reports it.
func addPowerCuts(ctx context.Context, file string, req *engine.Request) error {
	if file == "" {
		return nil
	}
	r, err := worker.CallOnFile(ctx, file, readPowercut, powercut.ReadResult)
	if err != nil {
		return err
	}
	fingerprint, err := worker.Call[volume.Fingerprint](ctx, "the volume of "+req.Dir, findFingerprint, req.Dir)
	var persistence system.Durability
	if err == nil {
		persistence, err = r.Durability(fingerprint)
	}
	if err != nil {
		req.Notes = append(req.Notes, fmt.Sprintf("the power cuts of %s do not count here: %v", file, err))
		return nil
	}
	req.PowerCuts = &persistence
	return nil
}

// sendFingerprint runs in a worker and identifies the volume of dir.
func sendFingerprint(_ context.Context, dir string, out *worker.Encoder) error {
	found, err := volume.FingerprintOf(dir)
	out.Send(found)
	return err
}
