// Package powercutcmd is the command powercut.
package powercutcmd

import (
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

	"storebench/internal/command"
	"storebench/internal/engine/input"
	"storebench/internal/engine/worker"
	"storebench/internal/powercut"
	"storebench/internal/sys/volume"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
	"storebench/internal/upstream"
)

// New returns the command powercut.
func New() *cobra.Command {
	cmd := command.NewParent("powercut", "Test whether acknowledged writes survive a power loss (Linux)",
		newPowercutWrite(), newPowercutVerify())
	cmd.Long = `Test whether a volume keeps acknowledged writes through a power loss. Run
powercut write with its log sent to another machine, cut the power, boot the
machine, and run powercut verify.

Guide: docs/diagnosis.md#testing-power-loss`
	cmd.Example = `  storebench powercut write /data | ssh other 'cat >>acknowledged.log'
  ssh other cat acknowledged.log | storebench powercut verify /data -`
	return cmd
}

// requireLinux returns an error on other systems, which lack the boot ID and the direct I/O that the test
// needs.
func requireLinux() error {
	if runtime.GOOS != "linux" {
		return errors.New("the power loss test requires Linux")
	}
	return nil
}

// powercutWriteFlags are the flags of powercut write.
type powercutWriteFlags struct{ syncInterval time.Duration }

func newPowercutWrite() *cobra.Command {
	f := &powercutWriteFlags{}
	cmd := &cobra.Command{
		Use:   "write DIR",
		Short: "Write until the power is cut, and log each acknowledged write",
		Long: `Write durably to the volume of DIR until this machine loses power, and print
each operation once the volume has acknowledged it. The operations are appends,
overwrites, file creations, renames, and nats-server's own writes: messages
(plain and encrypted, with default sync and sync always), terms and votes.

THIS TEST ENDS WITH A POWER LOSS THAT AFFECTS EVERYTHING ON THIS MACHINE.

Pipe the output to another machine. Writes do not wait for the log, and only
the lines that arrive are verified. After at least 10 seconds, pull the plug or
switch off the outlet. A shutdown, a reset or stopping a virtual machine is not
a power loss.

It writes up to 192 MiB to a directory in DIR, which is kept for verification.
It refuses a volume with JetStream data.`,
		Example: `  storebench powercut write /data | ssh other 'cat >>acknowledged.log'`,
		Args:    cobra.ExactArgs(1),
		RunE:    f.run,
	}
	command.AddFlagWithDefault(cmd, &f.syncInterval, "sync-interval", upstream.DefaultSyncInterval, command.ParseDuration,
		"`TIME` between syncs of streams with default sync, as sync_interval in nats.conf")
	return cmd
}

func (f *powercutWriteFlags) run(cmd *cobra.Command, args []string) error {
	if err := requireLinux(); err != nil {
		return err
	}
	if f.syncInterval < time.Second {
		return cmderr.Usagef("--sync-interval %v: expected at least 1s", f.syncInterval)
	}
	if err := checkLogOutput(cmd.OutOrStdout(), cmd.ErrOrStderr()); err != nil {
		return err
	}
	task := powercut.Task{Dir: args[0], Version: command.ToolInfo().Version, SyncInterval: f.syncInterval}
	return writeUntilPowerLoss(cmd.Context(), task, cmd.OutOrStdout(), cmd.ErrOrStderr())
}

// checkLogOutput checks where stdout, which is the log, goes. It rejects a character device such as a
// terminal or /dev/null, which keeps nothing. It warns about a local file, which loses power with the volume.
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
		return cmderr.Usagef("pipe the log to another machine: " +
			"storebench powercut write DIR | ssh other 'cat >>acknowledged.log'")
	case info.Mode().IsRegular():
		fmt.Fprintln(stderr,
			"warning: the log is a local file and will lose its last lines if this machine loses power; "+
				"cut the power to the volume only")
	}
	return nil
}

var powercutWriteTask = worker.Define("powercut-write", sendPowercut)

// logTimeout bounds the write of one log line. It is long because ssh may prompt for a password.
const logTimeout = time.Minute

// writeUntilPowerLoss runs the writes in a worker and copies its acknowledgements to log. It returns only if
// the test ends before the power is cut: by an interruption, a failure of the worker, or a broken log.
func writeUntilPowerLoss(ctx context.Context, task powercut.Task, log, stderr io.Writer) error {
	fmt.Fprintln(stderr, "this test ends with a power loss that affects everything on this machine")
	signal.Ignore(syscall.SIGPIPE) // a broken log pipe is reported as an error
	writer, err := powercutWriteTask.Start("the volume of "+task.Dir, task)
	if err != nil {
		return err
	}
	writing, stopWriting := context.WithCancelCause(ctx)
	defer stopWriting(nil)
	var lastLine powercut.Line
	copyToLog := func(m worker.Message[powercut.Line]) {
		lastLine = m.Event
		if isFirstLine := lastLine.Begin != nil; isFirstLine {
			printTestStart(stderr, task.Dir, lastLine)
		}
		if err := writeLogLine(log, lastLine); err != nil {
			stopWriting(err) // Await then returns err
		}
	}
	err = writer.Await(writing, worker.Timeouts{Idle: worker.IdleTimeout}, copyToLog)
	writer.Stop(0)

	if testStarted := lastLine.Test != ""; !testStarted {
		return worker.CommandError(ctx, err)
	}
	if logIsBroken := errors.As(err, new(logError)); !logIsBroken {
		err = worker.CommandError(ctx, err)
		logEarlyEnd(ctx, log, lastLine, err)
	}
	fmt.Fprintln(stderr, "the test stopped before the power was cut; the log can still be verified after a power loss")
	return err
}

// logEarlyEnd records in the log why the test stopped after lastLine, before the power was cut.
func logEarlyEnd(ctx context.Context, log io.Writer, lastLine powercut.Line, cause error) {
	reason := command.ErrorText(cause)
	if ctx.Err() != nil {
		reason = "interrupted"
	}
	_ = writeLogLine(log, powercut.Line{Test: lastLine.Test, At: lastLine.At, End: reason}) // the log may be gone
}

// printTestStart prints the warnings in the first log line of a test, and what the user does next.
func printTestStart(stderr io.Writer, dir string, firstLine powercut.Line) {
	for _, where := range firstLine.Begin.Unsearched {
		fmt.Fprintf(stderr, "warning: this volume may contain JetStream data: %s\n", escape.Terminal(where))
	}
	scratch := filepath.Join(dir, volume.ScratchName(firstLine.Test))
	fmt.Fprintf(stderr, `writing to %s, which is kept for verification
cut the power after at least 10s, boot the machine, and run: storebench powercut verify %s LOG
`, escape.Terminal(scratch), escape.Terminal(escape.ShellJoin(dir)))
}

// logError is a failure to write the log.
type logError struct{ error }

// writeLogLine writes a line with a timeout, since a blocked reader would silently stall the test.
func writeLogLine(log io.Writer, line powercut.Line) error {
	text, err := line.Encode()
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
		err = fmt.Errorf("timed out after %v", logTimeout)
	}
	if err != nil {
		return logError{fmt.Errorf("cannot write the log: %w", err)}
	}
	return nil
}

// sendPowercut runs in a worker. It writes to the volume, and sends a log line for each acknowledged write.
func sendPowercut(ctx context.Context, task powercut.Task, out worker.Out[powercut.Line]) error {
	worker.ExitOnCancel(ctx)
	return powercut.Write(ctx, task, out.Send)
}

// powercutVerifyFlags are the flags of powercut verify.
type powercutVerifyFlags struct{ out command.Outputs }

func newPowercutVerify() *cobra.Command {
	f := &powercutVerifyFlags{out: command.Outputs{Private: true}}
	cmd := &cobra.Command{
		Use:   "verify DIR LOG...",
		Short: "Verify the acknowledged writes after a power loss",
		Long: `Compare the volume of DIR with the log of storebench powercut write, and report
acknowledged writes that are missing, corrupt or out of order. LOG is a file, or
- for stdin. The results of all tests in the logs are combined. One test that
lost data proves the volume unsafe; tests that lost none are only evidence.

Run it before anything else uses the volume. It modifies only its own copy of
the test data.

Exit codes: 0 no data was lost, 1 tool error, 2 usage, 3 data was lost,
4 nothing was tested.`,
		Example: `  ssh other cat acknowledged.log | storebench powercut verify /data -
  storebench powercut verify /data acknowledged.log -o json=powercut.json`,
		Args: cobra.MinimumNArgs(2),
		RunE: f.run,
	}
	f.out.AddTo(cmd, command.PageFormats)
	f.out.AddQuiet(cmd)
	return cmd
}

func (f *powercutVerifyFlags) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	dir, logNames := args[0], args[1:]
	if err := requireLinux(); err != nil {
		return err
	}
	if err := f.out.Prepare(ctx); err != nil {
		return err
	}
	log, err := ReadPowercutLogs(ctx, cmd.InOrStdin(), logNames)
	if err != nil {
		return err
	}
	result, err := powercutVerifyTask.Call(ctx, "the volume of "+dir, verifyInput{dir, log},
		worker.Timeouts{Idle: worker.IdleTimeout})
	if err != nil {
		return worker.CommandError(ctx, err)
	}
	verification := powercut.Verification{Result: result, Dir: dir}
	return f.out.WriteDiagnosis(cmd, verification, verification.Verdict())
}

// ReadPowercutLogs merges the named logs of powercut write. It fails if they contain no test.
func ReadPowercutLogs(ctx context.Context, stdin io.Reader, names []string) (log powercut.Log, err error) {
	for _, name := range names {
		source := input.Log{Name: name, Stdin: stdin, IdleTimeout: worker.IdleTimeout}
		if err := readPowercutLog(ctx, source, &log); err != nil {
			return log, err
		}
	}
	if len(log.Tests) == 0 {
		return log, cmderr.Usagef("%s is not a log of storebench powercut write", names[0])
	}
	return log, nil
}

// readPowercutLog adds the tests in file, which may be compressed, to log.
func readPowercutLog(ctx context.Context, file input.Log, log *powercut.Log) error {
	f, err := file.Open(ctx)
	if err != nil {
		return err
	}
	defer f.Close()
	in, err := input.Text(f)
	if err == nil {
		err = cmderr.Interruptible(ctx, func() error { return log.Read(in) })
	}
	if err != nil {
		return fmt.Errorf("%s: %w", file.Name, err)
	}
	return nil
}

var powercutVerifyTask = worker.Define("powercut-verify", sendVerification)

// verifyInput asks a worker to verify the volume of Dir against a powercut log.
type verifyInput struct {
	Dir string       `json:"dir"`
	Log powercut.Log `json:"log"`
}

// sendVerification runs in a worker and verifies the volume against the log.
func sendVerification(ctx context.Context, in verifyInput, out worker.Out[*powercut.Result]) error {
	worker.ExitOnCancel(ctx)
	if info, err := os.Stat(in.Dir); err != nil || !info.IsDir() {
		return cmderr.Usagef("%s is not a directory: pass the DIR of storebench powercut write", in.Dir)
	}
	result, err := powercut.Verify(ctx, in.Dir, in.Log)
	if err != nil {
		return err
	}
	out.Send(result)
	return nil
}
