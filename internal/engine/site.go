package engine

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"

	"storebench/internal/sys/volume"
	"storebench/probes"
)

// site is the directory of a round in a scratch directory, whose lock its worker
// holds. It is reached through the open scratch directory alone.
type site struct {
	scratch *volume.Scratch
	name    string
}

// sites are those of one round.
type sites []site

// begin makes a round's directory on the volume, and the scratch directory this process's working directory.
func (all *sites) begin(ctx context.Context, t roundTask) error {
	main, err := all.enter(ctx, t.Scratch, t.Name)
	if err != nil {
		return err
	}
	return main.scratch.Enter()
}

// prepare makes the other directories of a round that has begun. What it made before an error is in the
// list.
func (all *sites) prepare(ctx context.Context, t roundTask) (env *probes.Env, err error) {
	env = &probes.Env{Dir: t.Name, Duration: t.Duration, Warmup: t.Warmup, Devices: t.Devices, Rand: rand.New(rand.NewPCG(t.Seed, 0)), FreeMemory: freeMemory}
	if t.Raft != nil {
		if env.Raft, err = all.prepareRaft(ctx, *t.Raft, t.Name); err != nil {
			return nil, err
		}
	}
	env.Locks = all.locks()
	return env, nil
}

func (all *sites) prepareRaft(ctx context.Context, t raftTask, name string) (env probes.RaftEnv, err error) {
	env.Program, env.Version = t.Program, t.Version
	if t.Memory != nil {
		s, err := all.enter(ctx, *t.Memory, name)
		if err != nil {
			return env, err
		}
		env.Memory = s.scratch.Reach(name)
	}
	for _, scratch := range t.Targets {
		s, err := all.enter(ctx, scratch, name)
		if err != nil {
			return env, err
		}
		env.Targets = append(env.Targets, s.scratch.Reach(name))
	}
	return env, nil
}

// enter takes the lock of a scratch directory and makes the round's directory in
// it.
func (all *sites) enter(ctx context.Context, scratch volume.Place, name string) (site, error) {
	joined, err := volume.Join(ctx, scratch)
	if err != nil {
		return site{}, err
	}
	s := site{joined, name}
	*all = append(*all, s)
	if err := joined.Root().Mkdir(name, 0o700); err != nil {
		return s, fmt.Errorf("make the round's directory: %w", err)
	}
	return s, nil
}

// locks are the descriptors by which the scratch directories are locked.
func (all sites) locks() []*os.File {
	var locks []*os.File
	for _, s := range all {
		locks = append(locks, s.scratch.File())
	}
	return locks
}

// remove removes the directories, the volume's last: it is the one that may hang.
func (all sites) remove() error {
	var failed error
	for i := len(all) - 1; i >= 0; i-- {
		failed = errors.Join(failed, all[i].scratch.RemoveAll(all[i].name))
	}
	return failed
}

// removeLeft removes what another round left in the same scratch directories.
func (all sites) removeLeft(name string) (failed error) {
	for _, s := range all {
		failed = errors.Join(failed, s.scratch.RemoveAll(name))
	}
	return failed
}

func (all *sites) release() {
	for _, s := range *all {
		_ = s.scratch.Release() // the worker's end releases it as well
	}
}
