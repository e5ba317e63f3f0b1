package ssh

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"storebench/internal/engine/worker"
	"storebench/internal/text/escape"
)

// CommandVariable is the environment variable that replaces the command ssh. Errors never quote its value, which may
// have a password.
const CommandVariable = "STOREBENCH_SSH"

// Timeout is how long a host may take to accept a login, to answer a command, or to receive the next part of a copy.
const Timeout = 20 * time.Second

// logins limits the connections that have yet to log in. By default, an sshd starts to drop connections once it has 10
// of those, and a jump host gets the connections of all hosts.
var logins = semaphore.NewWeighted(8)

// retryDelays are the waits before each new attempt at a login that sshd has dropped. It may have a lower limit than
// the default, and other clients.
var retryDelays = []time.Duration{250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second}

// Shell is sh on another host. It reads ahead on its input, so it gets nothing new until it has answered a command.
// After an error, a Shell is only good for Close.
type Shell struct {
	child *worker.Child
	cmd   *exec.Cmd
	// mark starts the lines that delimit an answer. It is random, so that no login script can print it.
	mark string
}

// Login starts a shell at an address. The error is the same for all hosts that fail for the same reason.
func Login(ctx context.Context, address Address) (*Shell, error) {
	if err := logins.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer logins.Release(1)
	shell, err := tryLogin(ctx, address)
	for _, delay := range retryDelays {
		if !errors.Is(err, errDropped) {
			break
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		shell, err = tryLogin(ctx, address)
	}
	return shell, err
}

func tryLogin(ctx context.Context, address Address) (*Shell, error) {
	line := cmp.Or(strings.TrimSpace(os.Getenv(CommandVariable)), "ssh")
	s := &Shell{cmd: newCommand(line, address.args()), mark: rand.Text()}
	var err error
	s.child, err = worker.Spawn(s.cmd)
	if err != nil {
		return nil, fmt.Errorf("cannot run ssh: %w", err)
	}
	_, err = s.exchange(ctx, s.printMark("0"))
	if ended, ok := errors.AsType[*endedError](err); ok {
		err = explainLogin(ended)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Result is the outcome of a command.
type Result struct {
	Output string // both stdout and stderr
	OK     bool   // the exit code was 0
}

// Reason returns the end of the output as one line.
func (r Result) Reason() string { return cmp.Or(lastLines(r.Output), "no output") }

// Run runs a script that does not read its input.
func (s *Shell) Run(ctx context.Context, script string) (Result, error) {
	return s.exchange(ctx, "{\n"+script+"\n} 2>&1 </dev/null; "+s.printMark("$?"))
}

// Sudo replaces the shell with one of another user. That user needs no login shell.
func (s *Shell) Sudo(ctx context.Context, user string) error {
	// A failed exec would end the shell, and mix the reason with the output of the login.
	trial, err := s.Run(ctx, SudoPrefix(user)+"sh -c :")
	if err != nil {
		return err
	}
	if !trial.OK {
		return explainSudo(user, trial)
	}
	_, err = s.exchange(ctx, "exec "+SudoPrefix(user)+escape.ShellJoin("sh", "-c", s.printMark("0")+"; exec sh"))
	return err
}

// SudoPrefix returns the start of a command that runs as user, without a prompt. It is empty if user is.
func SudoPrefix(user string) string {
	if user == "" {
		return ""
	}
	return escape.ShellJoin("sudo", "-n", "-u", user, "--") + " "
}

// Start runs the shell's last command, and returns the connection to that command's standard streams.
//
// If the command succeeds, the connection stays open until its input ends. The connections to other hosts may depend on
// it, because with ControlMaster, they share the first one's connection to a jump host.
func (s *Shell) Start(ctx context.Context, command string) (*worker.Child, error) {
	s.child.TakeStderr() // what the login has printed is not the reason for a later crash
	if _, err := s.exchange(ctx, s.printMark("0")+"; "+command+" || exit; exec cat >/dev/null 7<&- 9<&-"); err != nil {
		s.Close()
		return nil, err
	}
	s.child.OutlivesTask = true
	return s.child, nil
}

// Close ends the connection.
func (s *Shell) Close() {
	s.child.Release()
	select {
	case <-s.child.Exited:
	case <-time.After(worker.ExitGrace):
		kill(s.cmd)
	}
}

// printMark returns a command that ends an answer with an exit code. The newline ends any unfinished line before it.
func (s *Shell) printMark(exitCode string) string {
	return fmt.Sprintf(`printf "\n%s %%s\n" %s`, s.mark, exitCode)
}

// exchange sends commands that print one mark, and returns what precedes that mark.
func (s *Shell) exchange(ctx context.Context, commands string) (Result, error) {
	return s.send(ctx, strings.NewReader(commands+"\n"))
}

// send sends input, and returns what precedes the next mark.
func (s *Shell) send(ctx context.Context, input io.Reader) (Result, error) {
	silence := time.NewTimer(Timeout)
	defer silence.Stop()
	go func() {
		// If the write fails, the shell has ended, and its output says why.
		_, _ = io.Copy(s.child.Stdin, progressReader{input, func() { silence.Reset(Timeout) }})
	}()
	var result Result
	answered := make(chan error, 1)
	go func() {
		var err error
		result, err = s.readAnswer()
		answered <- err
	}()
	select {
	case err := <-answered:
		return result, err
	case <-silence.C:
		return Result{}, errNoAnswer
	case <-ctx.Done():
		return Result{}, context.Cause(ctx)
	}
}

// readAnswer reads up to the next mark.
func (s *Shell) readAnswer() (Result, error) {
	const maxOutput = 1 << 20 // only the end matters, and a login script may print without end
	var output []byte
	for {
		line, err := s.child.Stdout.ReadSlice('\n')
		exitCode, isMark := strings.CutPrefix(string(line), s.mark+" ")
		if isMark && err == nil {
			return Result{Output: string(output), OK: exitCode == "0\n"}, nil
		}
		output = append(output, line...)
		output = output[max(0, len(output)-maxOutput):]
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			<-s.child.Exited
			return Result{}, &endedError{
				stdout: string(output), stderr: s.child.TakeStderr(), exitCode: s.cmd.ProcessState.ExitCode(),
			}
		}
	}
}

// progressReader calls progress before each read.
type progressReader struct {
	reader   io.Reader
	progress func()
}

func (r progressReader) Read(p []byte) (int, error) {
	r.progress()
	return r.reader.Read(p)
}
