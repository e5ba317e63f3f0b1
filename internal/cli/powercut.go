package cli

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

	"storebench/internal/page/html"
	"storebench/internal/powercut"
	"storebench/internal/sys/volume"
	"storebench/internal/worker"
)

func newPowercut() *cobra.Command {
	cmd := parent("powercut", "Test whether a volume keeps through a power cut what it acknowledged (Linux)", newPowercutWrite(), newPowercutVerify())
	cmd.Long = `Only a power cut shows whether a volume keeps what it acknowledged. Write to it, with the log on
another machine; cut the power; start the machine again, and verify.`
	cmd.Example = `  storebench powercut write /data | ssh other 'cat >>acknowledged.log'
  ssh other cat acknowledged.log | storebench powercut verify /data -`
	return cmd
}

// needLinux refuses what is known of Linux alone: its starts, and how to go round its page cache.
func needLinux() error {
	if runtime.GOOS != "linux" {
		return errors.New("a power cut can only be tested on Linux")
	}
	return nil
}

func newPowercutWrite() *cobra.Command {
	every := powercut.DefaultSyncInterval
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
			if err := needLinux(); err != nil {
				return err
			}
			if every < time.Second {
				return usagef("--sync-interval %v: it takes at least 1s", every)
			}
			if err := checkWitness(cmd.OutOrStdout(), cmd.ErrOrStderr()); err != nil {
				return err
			}
			task := powercut.Task{Dir: args[0], Version: tool().Version, SyncInterval: every}
			return writeUntilCut(cmd.Context(), task, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	cmd.Flags().DurationVar(&every, "sync-interval", every, "how often streams in default mode are synced, as sync_interval in your nats.conf")
	return cmd
}

// checkWitness refuses a log that nobody keeps, and warns of one that loses its power as well.
func checkWitness(stdout, stderr io.Writer) error {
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

// powercutWrite is the name of the work.
const powercutWrite = "powercut-write"

// witnessWait is how long the reader of the log may take for a line: ssh may first ask for a password.
const witnessWait = time.Minute

// writeUntilCut has a worker write, and hands on what it tells.
func writeUntilCut(ctx context.Context, t powercut.Task, log, stderr io.Writer) error {
	fmt.Fprintln(stderr, "this test ends with a power cut; everything on this machine goes through it")
	signal.Ignore(syscall.SIGPIPE) // a log that breaks is told
	p, err := worker.Start[powercut.Line]("the volume of "+t.Dir, powercutWrite, t)
	if err != nil {
		return err
	}
	writing, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var last powercut.Line
	err = p.Await(writing, worker.Timeouts{Idle: worker.IdleTimeout}, func(m worker.Message[powercut.Line]) {
		if last = m.Event; last.Begin != nil {
			tellBegin(stderr, t.Dir, last)
		}
		if err := tellWitness(log, last); err != nil {
			stop(err)
		}
	})
	p.Stop(0)
	if last.Test == "" { // it never began
		return ofWorker(ctx, err)
	}
	if broken := (witnessError{}); !errors.As(err, &broken) {
		err = ofWorker(ctx, err)
		end := errorText(err)
		if ctx.Err() != nil {
			end = "interrupted"
		}
		_ = tellWitness(log, powercut.Line{Test: last.Test, At: last.At, End: end}) // it may have gone with the power
	}
	fmt.Fprintln(stderr, "the test has ended before the power was cut; what the log has can be verified all the same once it was")
	return err
}

func tellBegin(stderr io.Writer, dir string, l powercut.Line) {
	for _, where := range l.Begin.Unseen {
		fmt.Fprintf(stderr, "warning: JetStream data may lie on this volume: %s\n", html.Visible(where))
	}
	fmt.Fprintf(stderr, `writing to %s, which stays
cut the power after 10 s or more; then start the machine, and: storebench powercut verify %s LOG
`, html.Visible(filepath.Join(dir, volume.ScratchName(l.Test))), html.Visible(dir))
}

// witnessError is that of a log that is no longer kept.
type witnessError struct{ error }

// tellWitness writes a line to the log. A reader that takes none any more would stop the test
// unseen.
func tellWitness(log io.Writer, l powercut.Line) error {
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
	case <-time.After(witnessWait):
		err = fmt.Errorf("its reader has taken nothing for %v", witnessWait)
	}
	if err != nil {
		return witnessError{fmt.Errorf("the log is not kept any more: %w", err)}
	}
	return nil
}

// sendPowercut is the worker's side.
func sendPowercut(ctx context.Context, t powercut.Task, out *worker.Encoder) error {
	err := powercut.Write(ctx, t, func(l powercut.Line) { out.Send(l) })
	if errors.Is(err, volume.ErrUnusable) {
		return asUsage(err)
	}
	return err
}
