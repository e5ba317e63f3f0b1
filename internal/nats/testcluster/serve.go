package testcluster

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

// Command is the hidden subcommand that runs one server of a cluster.
const Command = "raft-server"

// firstInherited is the descriptor of the first file that a child inherits beside its standard streams.
const firstInherited = 3

// serverSpec describes the server to run. A server process reads it from the first line of its stdin.
type serverSpec struct {
	Config           string        `json:"config"` // contents, not a path
	SlowLogThreshold time.Duration `json:"slow_log_threshold,omitempty"`
	Program          string        `json:"program,omitempty"`
	Inherited        int           `json:"inherited,omitempty"` // number of descriptors from 3 to keep open; the store directory is next
}

// ServeFunc runs the embedded nats-server with the given configuration text until commands reaches
// EOF. It writes one reply line per command.
type ServeFunc func(config string, slowLogThreshold time.Duration, commands io.Reader, replies io.Writer) error

// Serve implements Command. It reads a serverSpec from stdin, writes the PID of nats-server to stdout,
// and then runs the embedded server or supervises an external one, whose exit status it writes
// last. It returns when stdin closes, and the caller must then exit.
func Serve(stdin io.Reader, stdout io.Writer, embedded ServeFunc) error {
	in := bufio.NewReader(stdin)
	line, err := in.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("read the server spec (this command is for internal use): %w", err)
	}
	var t serverSpec
	if err := json.Unmarshal(line, &t); err != nil {
		return fmt.Errorf("read the server spec (this command is for internal use): %w", err)
	}
	if t.Program == "" {
		if err := json.NewEncoder(stdout).Encode(os.Getpid()); err != nil {
			return err
		}
	}
	// The parent does not set the directory, because it would block on a hung volume.
	store := os.NewFile(uintptr(firstInherited+t.Inherited), "the store directory")
	if err := errors.Join(store.Chdir(), store.Close()); err != nil {
		return err
	}
	if t.Program != "" {
		return supervise(t, in, stdout)
	}
	return embedded(t.Config, t.SlowLogThreshold, in, stdout)
}

// supervise runs an external nats-server and kills its process group when commands reaches EOF. On
// Linux, the child is also killed if this process dies.
func supervise(t serverSpec, commands io.Reader, replies io.Writer) error {
	runtime.LockOSThread() // Pdeathsig fires when the parent thread exits
	// A pipe suffices, because nats-server 2.10 to 2.15 reads its configuration only once.
	config, configWriter, err := os.Pipe()
	if err != nil {
		return err
	}
	cmd := exec.Command(t.Program, "-c", fmt.Sprintf("/dev/fd/%d", firstInherited+t.Inherited))
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = childProcAttr()
	for i := range t.Inherited {
		cmd.ExtraFiles = append(cmd.ExtraFiles, os.NewFile(uintptr(firstInherited+i), "inherited"))
	}
	cmd.ExtraFiles = append(cmd.ExtraFiles, config)
	err = cmd.Start()
	_ = config.Close() // inherited by the child
	if err != nil {
		return fmt.Errorf("start %s: %w", t.Program, err)
	}
	go func() {
		_, _ = io.WriteString(configWriter, t.Config) // fails if the child exits without reading
		_ = configWriter.Close()
	}()
	go func() {
		_, _ = io.Copy(io.Discard, commands)
		killGroup(cmd.Process.Pid)
	}()
	pidErr := json.NewEncoder(replies).Encode(cmd.Process.Pid)
	if pidErr != nil {
		killGroup(cmd.Process.Pid)
	}
	err = cmd.Wait()
	killGroup(cmd.Process.Pid) // a wrapper script may have left nats-server running
	if errors.As(err, new(*exec.ExitError)) {
		err = nil // reported through ProcessState
	}
	_, stateErr := fmt.Fprintln(replies, cmd.ProcessState)
	return errors.Join(pidErr, err, stateErr)
}
