package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"storebench/internal/engine/ssh"
	"storebench/internal/engine/worker"
	"storebench/internal/results/system"
	"storebench/internal/sys/host"
	"storebench/internal/text/escape"
)

// Location is one of the volumes of a run. It is on this machine, unless it has a Command or comes from OverSSH.
type Location struct {
	// Name identifies the volume in messages and reports. If it is empty, the absolute path of Dir does.
	Name string
	Dir  string
	// Command runs storebench on the host of the volume, as kubectl exec does. The runner adds only fixed words to it,
	// and sends everything else to its stdin.
	Command []string

	ssh *sshHost
}

// IsRemote reports whether l is on another host.
func (l Location) IsRemote() bool { return l.Command != nil || l.ssh != nil }

// connectTimeout is how long it may take to start storebench on another host.
const connectTimeout = ssh.Timeout

// startOn starts a worker for a task on the host of l. A host over ssh must be connected.
func startOn[In, E any](ctx context.Context, l Location, task worker.Task[In, E], label string, in In) (*worker.Process[E], error) {
	if l.ssh == nil {
		return task.Via(l.Command).Start(label, in)
	}
	return task.StartWith(label, in, func(args []string) (*worker.Child, error) { return l.ssh.start(ctx, args) })
}

// CleanAddress says how the command clean reaches the directories of a host. The zero value is this machine.
type CleanAddress struct {
	Prefix string // of each directory
	Sudo   string // the value of --sudo
}

// cleanAddress returns how the user cleans the host of l.
func (l Location) cleanAddress() CleanAddress {
	if l.ssh == nil {
		return CleanAddress{}
	}
	return CleanAddress{Prefix: l.ssh.address.String() + ":", Sudo: l.ssh.Sudo}
}

// command returns the command that cleans dirs. The backquotes keep it on one line of a report.
func (a CleanAddress) command(dirs ...string) string {
	words := []string{"storebench", "clean"}
	if a.Sudo != "" {
		words = append(words, "--sudo="+a.Sudo)
	}
	for _, dir := range dirs {
		if a.Prefix != "" && !strings.HasPrefix(dir, "/") {
			dir = "~/" + strings.TrimPrefix(dir, "./")
		}
		words = append(words, a.Prefix+dir)
	}
	return "`" + escape.ShellJoin(words...) + "`"
}

// onEach calls do for all volumes at once, and returns the error of each.
func onEach(volumes []Location, do func(i int, l Location) error) []error {
	errs := make([]error, len(volumes))
	var calls sync.WaitGroup
	for i, l := range volumes {
		calls.Go(func() { errs[i] = do(i, l) })
	}
	calls.Wait()
	return errs
}

// joinByCause joins the errors of volumes. Each distinct error appears once, after the names of all that have it.
func joinByCause(volumes []Location, errs []error) error {
	var causes []error
	names := map[string][]string{}
	for i, err := range errs {
		if err == nil {
			continue
		}
		cause := err.Error()
		if names[cause] == nil {
			causes = append(causes, err)
		}
		names[cause] = append(names[cause], volumes[i].Name)
	}
	for i, err := range causes {
		// A local volume has no name, and its errors have its path.
		named := slices.DeleteFunc(names[err.Error()], func(name string) bool { return name == "" })
		if len(named) > 0 {
			causes[i] = fmt.Errorf("%s: %w", strings.Join(named, ", "), err)
		}
	}
	return errors.Join(causes...)
}

// reconnect logs in to the hosts again if an earlier run has used their connections.
func reconnect(ctx context.Context, volumes []Location) error {
	needsLogin := func(l Location) bool { return l.ssh != nil && !l.ssh.isReady() }
	if !slices.ContainsFunc(volumes, needsLogin) {
		return nil
	}
	disconnect(volumes)
	errs := onEach(volumes, func(_ int, l Location) error {
		_, err := l.contact(ctx)
		return err
	})
	err := joinByCause(volumes, errs)
	if err != nil {
		disconnect(volumes)
	}
	return err
}

// disconnect ends the connections over ssh. They end together, because they may share one to a jump host.
func disconnect(volumes []Location) {
	onEach(volumes, func(_ int, l Location) error {
		if l.ssh != nil {
			l.ssh.disconnect()
		}
		return nil
	})
}

// WeakestHost contacts the host of each volume, and returns an error unless all can run this version of storebench. The
// result has the least memory and the fewest CPUs of any of them. Connections over ssh stay open for the run.
func WeakestHost(ctx context.Context, volumes []Location) (system.Host, error) {
	hosts := make([]system.Host, len(volumes))
	errs := onEach(volumes, func(i int, l Location) (err error) {
		hosts[i], err = l.contact(ctx)
		return err
	})
	if err := joinByCause(volumes, errs); err != nil {
		disconnect(volumes)
		return system.Host{}, err
	}
	weakest := hosts[0]
	cpus := weakest.CPUs
	for _, h := range hosts {
		cpus = min(cpus, h.CPUs)
		if h.UsableMemory() < weakest.UsableMemory() {
			weakest = h
		}
	}
	weakest.CPUs = cpus
	return weakest, nil
}

// contact returns the machine of l, or why it cannot take part in a run. The error does not name l.
func (l Location) contact(ctx context.Context) (system.Host, error) {
	switch {
	case l.ssh != nil:
		return l.ssh.connect(ctx)
	case l.Command != nil:
		return l.contactByCommand(ctx)
	}
	return host.Describe(), nil
}

// contactByCommand is contact for a host that must already have this version of storebench.
func (l Location) contactByCommand(ctx context.Context) (system.Host, error) {
	p, err := startOn(ctx, l, helloTask, "storebench", helloInput{})
	if err != nil {
		return system.Host{}, err
	}
	defer p.Stop(worker.ExitGrace)
	var reply hello
	err = p.Await(ctx, worker.Timeouts{Total: connectTimeout}, func(m worker.Message[hello]) { reply = m.Event })
	const useSame = "use the same version on both sides"
	switch {
	case ctx.Err() != nil:
		return system.Host{}, context.Cause(ctx)
	case errors.Is(err, worker.ErrTimeout):
		return system.Host{}, fmt.Errorf("the host did not answer within %v", connectTimeout)
	case err != nil && strings.Contains(p.Stderr(), worker.UnknownTask):
		return system.Host{}, fmt.Errorf("the host has an older version of storebench: %s", useSame)
	case err != nil:
		return system.Host{}, fmt.Errorf("cannot start %w", err)
	case reply.Build != ownBuild():
		return system.Host{}, fmt.Errorf("the host has storebench %s, and this is %s: %s", reply.Build, ownBuild(), useSame)
	}
	return reply.Host, reply.problem(l.Dir)
}
