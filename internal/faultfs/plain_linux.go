package faultfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
)

// Plain is a mounted volume without fault injection, such as a tmpfs.
type Plain struct {
	target     *mountPoint
	supervisor *supervisorClient
	closeOnce  sync.Once
	closeErr   error
}

// Path returns the mount point.
func (p *Plain) Path() string { return p.target.path }

// Close unmounts the volume. It is idempotent.
func (p *Plain) Close() error {
	p.closeOnce.Do(func() { p.closeErr = p.supervisor.close() })
	return p.closeErr
}

// NewTmpfs mounts a tmpfs of the given size on dir, or on a temporary directory if dir is empty.
func NewTmpfs(ctx context.Context, dir string, bytes int64) (*Plain, error) {
	return newPlain(ctx, dir, "tmpfs", "size="+strconv.FormatInt(bytes, 10))
}

// NewOverlayVolatile mounts an overlayfs with the volatile option, which makes fsync a no-op. dir
// is as for NewTmpfs. The layers are created in base, and the caller removes them.
func NewOverlayVolatile(ctx context.Context, dir, base string) (*Plain, error) {
	parts := map[string]string{}
	for _, name := range []string{"lower", "upper", "work"} {
		parts[name] = filepath.Join(base, name)
		if err := os.Mkdir(parts[name], 0o755); err != nil {
			return nil, fmt.Errorf("create overlay directory: %w", err)
		}
	}
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s,volatile", parts["lower"], parts["upper"], parts["work"])
	return newPlain(ctx, dir, "overlay", options)
}

// newPlain mounts a file system of type fs on dir, under a supervisor.
func newPlain(ctx context.Context, dir, fs, options string) (*Plain, error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("mounting a volume requires root")
	}
	if err := ctx.Err(); err != nil {
		return nil, context.Cause(ctx)
	}
	supervisor, target, err := superviseMountPoint(dir)
	if err != nil {
		return nil, err
	}
	defer target.dir.Close()
	p := &Plain{target: target, supervisor: supervisor}
	if err := target.mount(supervisor.plan.Source, fs, options); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}
