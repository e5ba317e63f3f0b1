package faultfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// File is a mounted file volume. It is safe for concurrent use.
type File struct{ volume }

// NewFile mounts a FUSE loopback of config.Backing. The caller must Close it. If the process dies
// first, the supervisor tears the volume down.
func NewFile(ctx context.Context, config FileConfig) (*File, error) {
	if err := ctx.Err(); err != nil {
		return nil, context.Cause(ctx)
	}
	if _, err := encodeFaults(config.Faults, fileKind); err != nil {
		return nil, err
	}
	backing, err := filepath.Abs(config.Backing)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(backing); err != nil || !info.IsDir() {
		return nil, errors.Join(fmt.Errorf("backing %q is not a directory", config.Backing), err)
	}
	f := &File{volume{kind: fileKind, seed: config.Seed}}
	if err := f.start(config.Dir); err != nil {
		return nil, err
	}
	if err := f.setUp(config, backing); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (f *File) setUp(config FileConfig, backing string) error {
	m := mountRequest{Kind: fileKind, Backing: backing, Uncached: config.Uncached}
	if err := f.mountFUSE(f.target, m); err != nil {
		return err
	}
	return f.SetFaults(config.Faults...)
}
