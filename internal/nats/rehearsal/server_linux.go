package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"storebench/internal/nats/monitor"
)

// run is a nats-server that runs on the view.
type run struct {
	cmd    *exec.Cmd
	log    *log
	ended  chan struct{} // closed when its process has ended, and its log is read
	most   int64         // memory that it may have
	memory int64         // the most that it had
	worked string        // what it had done when it was last looked at
}

// start has a nats-server start on the view and says what it restored. With stop it is stopped then, as by
// an operator; else it runs on until the view ends. An error is the view's, and not the server's.
func (v inside) start(ctx context.Context, s step, stop bool) (*Start, error) {
	before, err := streams()
	if err != nil {
		return nil, err
	}
	found := &Start{Kind: s.Kind, Version: s.Version, At: time.Now().UTC()}
	r, err := v.launch(s)
	if err != nil {
		return nil, err
	}
	if r.await(ctx, r.log.ready, v.progress(s)) {
		found.Took = time.Since(found.At)
		if err := r.restored(ctx, found, s.Plain, v.progress(s)); err != nil {
			found.Failed = err.Error()
		}
	} else {
		found.Took, found.Failed = time.Since(found.At), r.log.last()
	}
	if r.look(); r.memory > r.most {
		found.Failed = TooMuch
	}
	if stop {
		r.stop(ctx, v.progress(s))
	}
	found.Memory, found.Said = r.memory, r.log.said()
	var used unix.Statfs_t
	if err := unix.Statfs(".", &used); err != nil {
		return nil, err
	}
	found.Written = int64(used.Blocks-used.Bfree) * used.Bsize
	after, err := streams()
	for _, name := range before {
		if !slices.Contains(after, name) {
			found.Deleted = append(found.Deleted, streamOf(name))
		}
	}
	return found, err
}

// streamOf is "ACCOUNT > STREAM" of a stream's directory.
func streamOf(dir string) string {
	return filepath.Dir(filepath.Dir(dir)) + " > " + filepath.Base(dir)
}

// progress tells of a server that does something.
func (v inside) progress(s step) func(string) {
	return func(done string) { v.tell(fmt.Sprintf("start of nats-server %s: %s", s.Version, done)) }
}

// launch starts a program with its configuration in a pipe, since it has the keys.
func (v inside) launch(s step) (*run, error) {
	config, give, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer give.Close()
	r := &run{log: &log{ready: make(chan struct{})}, ended: make(chan struct{}), most: v.Memory}
	r.cmd = exec.Command("/proc/self/fd/4", "-c", "/dev/fd/3")
	if s.Linked {
		r.cmd.Args = []string{"nats-server", Command, "/dev/fd/3"}
	}
	r.cmd.ExtraFiles = []*os.File{config, v.programs[s.Program]} // 3 and 4
	r.cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: v.User, Gid: v.Group, NoSetGroups: v.Mapped}}
	stderr, err := r.cmd.StderrPipe()
	if err == nil {
		err = config.Chown(int(v.User), int(v.Group)) // it opens the pipe once more
	}
	if err == nil {
		err = r.cmd.Start()
	}
	_ = config.Close()
	if errors.Is(err, os.ErrPermission) {
		return nil, fmt.Errorf("user %d, who owns the store, may not run the nats-server: chmod 755 its file", v.User)
	}
	if err != nil {
		return nil, fmt.Errorf("start nats-server %s: %w", s.Version, err)
	}
	go func() {
		r.log.read(stderr)
		_ = r.cmd.Wait() // the log tells why it ended
		close(r.ended)
	}()
	_, _ = io.WriteString(give, s.Config) // a program that does not read it ends, and says why
	return r, nil
}

// await waits until something is closed, or the server ends, and says whether it was the former. It tells each time that the
// server has done something.
func (r *run) await(ctx context.Context, holds <-chan struct{}, tell func(string)) bool {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		select {
		case <-holds:
			return true
		case <-r.ended:
			return false
		case <-ctx.Done():
			return false
		case <-tick.C:
			if done := r.look(); done != r.worked {
				r.worked = done
				tell(done)
			}
			if r.memory > r.most {
				_ = r.cmd.Process.Kill() // it may have ended
			}
		}
	}
}

// stopWait is how long a server may take for a clean stop. One that takes longer is killed, and the next start is one
// after a crash.
const stopWait = 30 * time.Second

// stop stops the server as an operator does.
func (r *run) stop(ctx context.Context, tell func(string)) {
	ctx, cancel := context.WithTimeout(ctx, stopWait)
	defer cancel()
	_ = r.cmd.Process.Signal(syscall.SIGTERM) // it may have ended
	r.await(ctx, nil, tell)
	_ = r.cmd.Process.Kill()
	<-r.ended
}

// look returns what the server has done so far, and keeps the most memory that it had.
func (r *run) look() string {
	p, err := procfs.NewProc(r.cmd.Process.Pid)
	if err != nil {
		return r.worked
	}
	if status, err := p.NewStatus(); err == nil {
		r.memory = max(r.memory, int64(status.VmHWM))
	}
	stat, _ := p.Stat()
	io, _ := p.IO()
	return fmt.Sprintf("%d MiB read, %.1f s of CPU", io.RChar>>20, stat.CPUTime())
}

// restored asks the server what it has restored.
func (r *run) restored(ctx context.Context, found *Start, plain []plain, tell func(string)) error {
	server, err := monitor.At(monitors)
	if err != nil {
		return err
	}
	jsz, err := server.Jsz(ctx)
	if err != nil {
		return err
	}
	found.Streams = map[string]Stream{}
	for _, account := range jsz.Accounts {
		for _, s := range account.Streams {
			restored := Stream{StreamState: s.State}
			for _, c := range s.Consumers {
				restored.Consumers = append(restored.Consumers, c.Name)
			}
			found.Streams[account.Name+" > "+s.Name] = restored
		}
	}
	for _, p := range plain {
		name := p.Account + " > " + p.Name
		if s, is := found.Streams[name]; is {
			read, err := p.read(ctx, func(n uint64) { tell(fmt.Sprintf("%d messages of %s read", n, name)) })
			if err != nil {
				return fmt.Errorf("read the messages of %s: %w", name, err)
			}
			s.Read = &read
			found.Streams[name] = s
		}
	}
	return nil
}
