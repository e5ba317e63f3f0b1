package rehearsal

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"storebench/internal/sys/reexec"
)

// run makes the view, has the servers start on it one after another, and gives what they say to
// each. The view is gone when it returns, unless its volume hangs.
func (v view) run(ctx context.Context, steps []step, each func(event)) error {
	t, err := v.task(steps)
	if err != nil {
		return err
	}
	var programs []*os.File
	for _, s := range []*Server{&v.opts.Server, v.opts.Other} {
		if s == nil {
			continue
		}
		program, err := s.open()
		if err != nil {
			return err
		}
		defer program.Close()
		programs = append(programs, program)
	}
	return isolated(ctx, t, programs, each)
}

// task is what the first process of the view is told.
func (v view) task(steps []step) (task, error) {
	path, err := filepath.Abs(v.dir)
	if err != nil {
		return task{}, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return task{}, err
	}
	if v.store.Mounts.Count > 0 {
		return task{}, fmt.Errorf("%w: another file system is mounted in the store, at %s, and a view shows one alone: copy the store to one volume, and rehearse on the copy", ErrNeeds, v.store.Mounts.Items[0].Path)
	}
	owner := info.Sys().(*syscall.Stat_t)
	t := task{Path: path, Memory: v.opts.Memory, User: owner.Uid, Group: owner.Gid, Mapped: os.Geteuid() != 0, Named: v.named, Steps: steps}
	if t.Mapped {
		if int(owner.Uid) != os.Geteuid() {
			return task{}, fmt.Errorf("%w: the store belongs to user %d: run storebench as that user, or as root", ErrNeeds, owner.Uid)
		}
		t.User, t.Group = 0, 0
	}
	for _, g := range v.store.Groups {
		if g.Meta() {
			t.Meta = g.Account + "/_js_/" + g.Name
		}
	}
	if v.opts.Account != "" || v.opts.Stream != "" {
		t.Shown = []string{}
		for _, s := range v.store.Streams {
			t.Shown = append(t.Shown, s.Account+"/streams/"+s.Name)
		}
	}
	return t, nil
}

// open opens the program's file: by its descriptor the store's owner can run it, whoever may
// enter the directory that it lies in.
func (s *Server) open() (*os.File, error) {
	if s.Program != "" {
		return os.Open(s.Program)
	}
	path, err := reexec.Path()
	if err != nil {
		return nil, err
	}
	return os.Open(path)
}

// isolated runs the first process of a view, in namespaces of its own. It ends with its stdin.
func isolated(ctx context.Context, t task, programs []*os.File, each func(event)) error {
	path, err := reexec.Path()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, path, Command)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID}
	if t.Mapped {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")} // nothing else of ours is a server's business
	cmd.ExtraFiles = programs
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	err = cmd.Start()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w: no namespaces for a view (%w): run it as root on the machine itself, or copy the store to a machine where that is possible", ErrNeeds, err)
	}
	go func() { _ = json.NewEncoder(stdin).Encode(t) }() // one that does not read it says why
	err = listen(stdout, each)
	_ = stdin.Close()
	ended := cmd.Wait()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err == nil && ended != nil:
		return fmt.Errorf("the first process of a view ended (%w): %s", ended, bytes.TrimSpace(stderr.Bytes()))
	}
	return err
}

// listen gives the events of a view to each, and returns the error that is the last one.
func listen(to io.Reader, each func(event)) error {
	for in := json.NewDecoder(to); ; {
		var e event
		switch err := in.Decode(&e); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("read what a view tells: %w", err)
		case e.Needs:
			return fmt.Errorf("%w: %s", ErrNeeds, e.Error)
		case e.Error != "":
			return errors.New(e.Error)
		}
		each(e)
	}
}
