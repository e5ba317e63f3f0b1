package runner

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"storebench/internal/probes"
	"storebench/internal/sys/volume"
)

// roundDirs are the directories of one round, one in each scratch directory that it uses. The
// worker locks the scratch directories, and reaches the round's directories only through the open handles.
type roundDirs struct {
	name      string
	scratches []*volume.Scratch // the primary first
}

// createPrimary creates the directory on the primary target, and changes into its scratch directory.
func (d *roundDirs) createPrimary(ctx context.Context, in roundInput) error {
	d.name = in.Name
	scratch, err := d.create(ctx, in.Scratch)
	if err != nil {
		return err
	}
	return scratch.Chdir()
}

// prepare creates the directory of a cluster's other servers, and returns the probe's environment.
func (d *roundDirs) prepare(ctx context.Context, in roundInput) (*probes.Env, error) {
	env := &probes.Env{
		Dir: d.name, Duration: in.Duration, Warmup: in.Warmup, Device: in.Device, FreeMemory: FreeMemory,
		Index: in.Index, Scratch: filepath.Base(in.Scratch.Path),
		Raft: probes.RaftEnv{Program: in.Server.Program, Version: in.Server.Version},
	}
	if in.Memory != nil {
		memory, err := d.create(ctx, *in.Memory)
		if err != nil {
			return nil, err
		}
		env.Raft.Memory = memory.StablePath(d.name)
	}
	for _, s := range d.scratches {
		env.Locks = append(env.Locks, s.File())
	}
	return env, nil
}

// create locks a scratch directory and creates the round's directory in it.
func (d *roundDirs) create(ctx context.Context, scratch volume.DirRef) (*volume.Scratch, error) {
	s, err := volume.Join(ctx, scratch)
	if err != nil {
		return nil, err
	}
	d.scratches = append(d.scratches, s)
	if err := s.Root().Mkdir(d.name, 0o700); err != nil {
		return nil, fmt.Errorf("create the round's directory: %w", err)
	}
	return s, nil
}

// remove removes the directories, the primary last because it is the most likely to hang.
func (d *roundDirs) remove() (err error) {
	for _, s := range slices.Backward(d.scratches) {
		err = errors.Join(err, s.RemoveAll(d.name))
	}
	return err
}

// removeRound removes the directories of another round.
func (d *roundDirs) removeRound(name string) (err error) {
	for _, s := range d.scratches {
		err = errors.Join(err, s.RemoveAll(name))
	}
	return err
}

// release unlocks the scratch directories.
func (d *roundDirs) release() {
	for _, s := range d.scratches {
		_ = s.Release() // the worker's exit releases it too
	}
}
