package faultfs

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

// supervisorClient is the program's side of a keeper: it tells what is to be taken down.
type supervisorClient struct {
	plan plan
	cmd  *exec.Cmd
	in   io.WriteCloser
	out  *bufio.Reader
}

func startSupervisor() (*supervisorClient, error) {
	cmd, err := self(roleKeeper, keeperName)
	if err != nil {
		return nil, err
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("pipe to the keeper: %w", err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("pipe from the keeper: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start keeper: %w", err)
	}
	k := &supervisorClient{cmd: cmd, in: in, out: bufio.NewReader(out)}
	err = within(callLimit, func() error { return k.hello() })
	if err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return nil, fmt.Errorf("keeper does not answer, main or TestMain must call faultfs.ServeIfChild first: %w", err)
	}
	return k, nil
}

// keepPlace starts a keeper and opens the mount point of its volume, a new one when dir is empty.
func keepPlace(dir string) (k *supervisorClient, on *place, err error) {
	if k, err = startSupervisor(); err != nil {
		return nil, nil, err
	}
	if dir != "" {
		on, err = openPlace(dir)
	} else if on, err = newPlace(fsPrefix); err == nil {
		err = k.remove(on)
	}
	if err != nil {
		return nil, nil, errors.Join(err, k.close())
	}
	return k, on, nil
}

// remove has the directory removed at the end.
func (k *supervisorClient) remove(made *place) error {
	return k.tell(func(p *plan) { p.Remove = append(p.Remove, made.path) })
}

func (k *supervisorClient) hello() error {
	line, err := k.out.ReadString('\n')
	if err == nil && strings.TrimSpace(line) != callHello {
		err = fmt.Errorf("it says %q", line)
	}
	if err != nil {
		return err
	}
	return k.tell(func(p *plan) { p.Source = fsPrefix + strconv.Itoa(k.cmd.Process.Pid) })
}

// tell hands the keeper what is to be taken down from now on.
func (k *supervisorClient) tell(change func(*plan)) error {
	change(&k.plan)
	if err := json.NewEncoder(k.in).Encode(k.plan); err != nil {
		return fmt.Errorf("tell the keeper: %w", err)
	}
	return nil
}

// close has everything taken down and waits for it. Without a keeper, which
// somebody must have killed, it does the keeper's work.
func (k *supervisorClient) close() error {
	_ = k.in.Close() // the keeper begins
	err := within(teardownLimit, func() error {
		said, err := io.ReadAll(k.out)
		switch waited := k.cmd.Wait(); {
		case waited == nil:
			return err
		case len(said) > 0:
			return errors.New(strings.TrimSpace(string(said)))
		}
		return k.plan.teardown()
	})
	if err != nil {
		return fmt.Errorf("take the volume down: %w", err)
	}
	return nil
}

// self makes a command that runs this program in a role of this package. It
// gets a session of its own, so that a Ctrl-C does not reach it.
func self(role, name string) (*exec.Cmd, error) {
	if os.Getenv(roleEnv) != "" {
		return nil, errors.New("volume made inside of its own helper process: main or TestMain must call faultfs.ServeIfChild first")
	}
	cmd := exec.Command("/proc/self/exe")
	cmd.Args = []string{name}
	cmd.Env = append(os.Environ(), roleEnv+"="+role)
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd, nil
}
