package natscluster

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"time"
)

// Command is the hidden command of this program that is one server of a cluster.
const Command = "raft-server"

// task is the first line that a server process reads.
type task struct {
	Config    string        `json:"config"` // the text
	Report    time.Duration `json:"report,omitempty"`
	Program   string        `json:"program,omitempty"`
	Inherited int           `json:"inherited,omitempty"` // descriptors from 3 on that are held; the store directory follows
}

// Linked runs the nats-server linked into this program until commands end; its
// answers are lines. config is the text of a configuration.
type Linked func(config string, report time.Duration, commands io.Reader, answers io.Writer) error

// Serve is the process of one server: it reads its task from stdin, writes the
// process number of nats-server to stdout, and then is that server, or guards
// the program that is. It returns when stdin ends, which it does with whoever
// started it, and its process has to end then. What a guarded program ended with is
// its last line.
func Serve(stdin io.Reader, stdout io.Writer, linked Linked) error {
	in := bufio.NewReader(stdin)
	line, err := in.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("read the task (this command is for storebench itself): %w", err)
	}
	var t task
	if err := json.Unmarshal(line, &t); err != nil {
		return fmt.Errorf("read the task (this command is for storebench itself): %w", err)
	}
	if t.Program == "" {
		if err := json.NewEncoder(stdout).Encode(os.Getpid()); err != nil {
			return err
		}
	}
	// Whoever starts this process does not do it: a volume that gives no answer would hold him.
	store := os.NewFile(uintptr(3+t.Inherited), "the store directory")
	if err := errors.Join(store.Chdir(), store.Close()); err != nil {
		return err
	}
	if t.Program != "" {
		return guard(t, in, stdout)
	}
	return linked(t.Config, t.Report, in, stdout)
}

// guard runs another nats-server as a child. It kills it, and what it started, when
// the commands end; where the system can tell, the child also dies with this
// process, however that ends.
func guard(t task, commands io.Reader, answers io.Writer) error {
	runtime.LockOSThread() // the kernel tells the child of the end of the thread that started it
	// nats-server 2.10 to 2.15 reads its configuration once, at its start.
	config, give, err := os.Pipe()
	if err != nil {
		return err
	}
	cmd := exec.Command(t.Program, "-c", fmt.Sprintf("/dev/fd/%d", 3+t.Inherited))
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = diesWithParent()
	for i := range t.Inherited {
		cmd.ExtraFiles = append(cmd.ExtraFiles, os.NewFile(uintptr(3+i), "held"))
	}
	cmd.ExtraFiles = append(cmd.ExtraFiles, config)
	err = cmd.Start()
	_ = config.Close() // the child has it
	if err != nil {
		return fmt.Errorf("start %s: %w", t.Program, err)
	}
	go func() {
		_, _ = io.WriteString(give, t.Config) // a program that does not read it ends, and the pipe with it
		_ = give.Close()
	}()
	go func() {
		_, _ = io.Copy(io.Discard, commands)
		killGroup(cmd.Process.Pid)
	}()
	told := json.NewEncoder(answers).Encode(cmd.Process.Pid)
	if told != nil {
		killGroup(cmd.Process.Pid)
	}
	err = cmd.Wait()
	killGroup(cmd.Process.Pid) // a script may have left its nats-server behind
	if errors.As(err, new(*exec.ExitError)) {
		err = nil // that is the state
	}
	_, failed := fmt.Fprintln(answers, cmd.ProcessState)
	return errors.Join(told, err, failed)
}
