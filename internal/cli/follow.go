package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/doctor/logs"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/internal/worker"
	"storebench/results/render"
)

const (
	// followEvery is how often the diagnosis is made while lines come.
	followEvery = time.Second
	// followWait is how long the ends of the files are waited for: one may lie on a volume
	// that hangs, or be long.
	followWait = 5 * time.Second
)

// following are logs that grow while they are read.
type following struct {
	cmd    *cobra.Command
	out    *outputs
	mu     sync.Mutex
	logs   *logs.Lines
	behind sync.WaitGroup // files whose end was not reached yet
	latest *logs.Diagnosis
	lines  int64           // when it was made, and logs that hung
	told   *logs.Diagnosis // the last one that was told
	broken error           // stdout's
	warned bool            // that an output could not be written
}

// followLogs tells the diagnosis of what is there, again when it changes, and once more
// at the end, which is that of all pipes or the user's.
func followLogs(cmd *cobra.Command, lines *logs.Lines, names []string, out *outputs) error {
	for _, o := range out.parsed {
		if o.open != nil {
			return usagef("-o %s=%s: --follow writes the diagnosis anew each time, which needs a file", o.format.Name, o.destination)
		}
	}
	f := &following{cmd: cmd, out: out, logs: lines}
	ended := f.read(cmd.Context(), names)
	caughtUp := make(chan struct{})
	go func() {
		f.behind.Wait()
		close(caughtUp)
	}()
	// Ctrl-C ends the readers, too, and watch may hear of that first.
	if err := f.watch(cmd.Context(), caughtUp, ended); err != nil && cmd.Context().Err() == nil {
		return err
	}
	unwritten := f.tell(true)
	f.mu.Lock()
	err := recognised(lines, names)
	f.mu.Unlock()
	switch {
	case f.told == nil && cmd.Context().Err() != nil:
		return codeError(exitInterrupted)
	case err != nil:
		return errors.Join(err, unwritten)
	}
	return ending(unwritten, diagnosisCode(f.told.Verdict, out.failOn == failWarn))
}

// read reads all logs at once. The channel gets the first error, or nil when all have
// ended. What still waits when the program ends is left behind.
func (f *following) read(ctx context.Context, names []string) <-chan error {
	labels, read := logLabels(names), make(chan error, len(names))
	for i, name := range names {
		source := f.logs.Source(labels[i])
		f.behind.Add(1)
		caughtUp := sync.OnceFunc(f.behind.Done)
		go func() {
			read <- f.readOne(ctx, name, caughtUp, func(e serverlog.Event) {
				f.mu.Lock()
				defer f.mu.Unlock()
				source.Add(e)
			})
		}()
	}
	ended := make(chan error, 1)
	go func() {
		for range names {
			if err := <-read; err != nil {
				ended <- err
				return
			}
		}
		ended <- nil
	}()
	return ended
}

// readOne reads a log, a file on at its end. A pipe is caught up with at once. One that hangs
// is a finding, and is not read any further.
func (f *following) readOne(ctx context.Context, name string, caughtUp func(), add func(serverlog.Event)) error {
	in, err := logFile{name: name, stdin: f.cmd.InOrStdin(), wait: worker.IdleTimeout}.open(ctx, true, caughtUp)
	if err == nil {
		err = errors.Join(parseLog(name, in, add), in.Close())
	}
	if errors.Is(err, worker.ErrTimeout) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.logs.Hung(err.Error())
		caughtUp()
		return nil
	}
	return err
}

// watch tells the diagnosis when it changes, first when every file was read to its end, or
// should have been.
func (f *following) watch(ctx context.Context, caughtUp <-chan struct{}, ended <-chan error) error {
	select {
	case <-caughtUp:
	case <-time.After(followWait):
	case err := <-ended:
		return err
	case <-ctx.Done():
		return nil
	}
	tick := time.NewTicker(followEvery)
	defer tick.Stop()
	for {
		if err := f.tell(false); err != nil && !f.warned {
			f.warned = true // the next one may be written
			fmt.Fprintf(f.cmd.ErrOrStderr(), "storebench: %s\n", errorText(err))
		}
		if f.broken != nil {
			return f.broken
		}
		select {
		case <-tick.C:
		case err := <-ended:
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

// tell tells the diagnosis where it is another one than was told, at the end also with
// further lines. What a person reads on a terminal is whole the first and the last time,
// and its first lines in between.
func (f *following) tell(end bool) error {
	d := f.diagnose()
	if d == f.told || f.told != nil && !end && d.Same(f.told) {
		return nil
	}
	again, stdout := f.told != nil, f.cmd.OutOrStdout()
	f.told = d
	return f.out.write(f.cmd.Context(), stdout, func(format render.Format, w io.Writer) (err error) {
		if w != stdout {
			return page.Write(w, format.Name, d)
		}
		defer func() { f.broken = errors.Join(f.broken, err) }()
		if again && format.Name == "text" {
			if _, err := fmt.Fprintf(w, "\n── %s UTC ──\n", time.Now().UTC().Format(time.DateTime)); err != nil {
				return err
			}
			if !end {
				return page.Page{Lines: d.Page().Lines}.Text(w)
			}
		}
		return page.Write(w, format.Name, d)
	})
}

// diagnose makes the diagnosis of all lines so far, nil where there are none.
func (f *following) diagnose() *logs.Diagnosis {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, lines := f.logs.Recognised()
	if lines += int64(f.logs.Hangs()); lines != f.lines { // both only grow
		f.latest, f.lines = f.logs.Diagnose(), lines
	}
	return f.latest
}
