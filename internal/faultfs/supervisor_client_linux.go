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

// supervisorClient is the parent's connection to a supervisor process. It keeps the supervisor's
// teardown plan current.
type supervisorClient struct {
	plan teardownPlan
	cmd  *exec.Cmd
	in   io.WriteCloser
	out  *bufio.Reader
}

// startSupervisor starts a supervisor process and waits for its handshake.
func startSupervisor() (*supervisorClient, error) {
	cmd, err := helperCommand(roleSupervisor, supervisorName)
	if err != nil {
		return nil, err
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("pipe to the supervisor: %w", err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("pipe from the supervisor: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start supervisor: %w", err)
	}
	k := &supervisorClient{cmd: cmd, in: in, out: bufio.NewReader(out)}
	err = withTimeout(callTimeout, func() error { return k.handshake() })
	if err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return nil, fmt.Errorf("no handshake from the supervisor (main or TestMain must call faultfs.ServeIfChild first): %w", err)
	}
	return k, nil
}

// superviseMountPoint starts a supervisor and opens the mount point dir, or a temporary one if dir
// is empty.
func superviseMountPoint(dir string) (k *supervisorClient, target *mountPoint, err error) {
	k, err = startSupervisor()
	if err != nil {
		return nil, nil, err
	}
	if dir != "" {
		target, err = openMountPoint(dir)
	} else {
		target, err = tempMountPoint(fsPrefix)
		if err == nil {
			err = k.removeOnExit(target)
		}
	}
	if err != nil {
		return nil, nil, errors.Join(err, k.close())
	}
	return k, target, nil
}

// removeOnExit adds a temporary mount point to the teardown plan.
func (k *supervisorClient) removeOnExit(dir *mountPoint) error {
	return k.update(func(p *teardownPlan) { p.Remove = append(p.Remove, dir.path) })
}

// handshake reads the supervisor's greeting and sends it the first plan.
func (k *supervisorClient) handshake() error {
	line, err := k.out.ReadString('\n')
	if err == nil && strings.TrimSpace(line) != callHello {
		err = fmt.Errorf("unexpected output %q", line)
	}
	if err != nil {
		return err
	}
	return k.update(func(p *teardownPlan) { p.Source = fsPrefix + strconv.Itoa(k.cmd.Process.Pid) })
}

// update applies change to the teardown plan and sends it to the supervisor.
func (k *supervisorClient) update(change func(*teardownPlan)) error {
	change(&k.plan)
	if err := json.NewEncoder(k.in).Encode(k.plan); err != nil {
		return fmt.Errorf("send teardown plan to the supervisor: %w", err)
	}
	return nil
}

// close makes the supervisor tear the volume down and waits for it. If the supervisor was killed,
// close executes the plan itself.
func (k *supervisorClient) close() error {
	_ = k.in.Close() // EOF starts the teardown
	err := withTimeout(teardownTimeout, func() error {
		output, err := io.ReadAll(k.out)
		switch waited := k.cmd.Wait(); {
		case waited == nil:
			return err
		case len(output) > 0:
			return errors.New(strings.TrimSpace(string(output)))
		}
		return k.plan.teardown()
	})
	if err != nil {
		return fmt.Errorf("tear down volume: %w", err)
	}
	return nil
}

// helperCommand returns a command that re-executes this binary in the given role, with name as
// argv[0]. It runs in its own session so that Ctrl-C does not reach it.
func helperCommand(role, name string) (*exec.Cmd, error) {
	if os.Getenv(roleEnv) != "" {
		return nil, errors.New("cannot create a volume in a helper process: main or TestMain must call faultfs.ServeIfChild first")
	}
	cmd := exec.Command("/proc/self/exe")
	cmd.Args = []string{name}
	cmd.Env = append(os.Environ(), roleEnv+"="+role)
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd, nil
}
