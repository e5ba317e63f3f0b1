package truth

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
)

const rowSize = 2 << 30 // of a row's volume

// block is a row's block volume.
func block(fs string, faults ...string) maker {
	return func(t *testing.T) ill {
		t.Helper()
		v := slowtest.Block(t, slowvolume.BlockConfig{FS: fs, Size: rowSize, AtOnce: true, Dir: t.TempDir()})
		return ill{dir: v.Path(), begin: arm(t, v, faults)}
	}
}

// file is a row's file volume.
func file(faults ...string) maker {
	return func(t *testing.T) ill {
		t.Helper()
		v := slowtest.File(t, slowvolume.FileConfig{Dir: t.TempDir()})
		return ill{dir: v.Path(), begin: arm(t, v, faults)}
	}
}

func arm(t *testing.T, v interface {
	SetFaults(...slowvolume.Fault) error
}, faults []string) func() {
	parsed := slowtest.Faults(t, faults...)
	return func() {
		if err := v.SetFaults(parsed...); err != nil {
			t.Error(err)
		}
	}
}

func noBarrier(t *testing.T) ill {
	config := slowvolume.BlockConfig{Size: rowSize, Dir: t.TempDir(), MountOptions: []string{"barrier=0"}}
	return ill{dir: slowtest.Block(t, config).Path()}
}

func tmpfs(t *testing.T) ill {
	dir := t.TempDir()
	v, err := slowvolume.NewTmpfs(t.Context(), dir, rowSize)
	return plain(t, dir, v, err)
}

// overlay lies on a block volume, as a container's file system lies on a disk.
func overlay(t *testing.T) ill {
	base := slowtest.Block(t, slowvolume.BlockConfig{FS: "ext4", Size: rowSize}) // a directory without the commas of a test's name
	dir := t.TempDir()
	v, err := slowvolume.NewOverlayVolatile(t.Context(), dir, base.Path())
	return plain(t, dir, v, err)
}

func plain(t *testing.T, dir string, v *slowvolume.Plain, err error) ill {
	t.Helper()
	slowtest.Need(t, "loop", err) // mounting needs root, as a loop device does
	t.Cleanup(func() {
		if err := v.Close(); err != nil {
			t.Error(err)
		}
	})
	return ill{dir: dir}
}

// throttled is a container's limit: the device is healthy, a cgroup holds the
// requests back.
func throttled(limit slowvolume.Throttle) maker {
	return func(t *testing.T) ill {
		v := slowtest.Block(t, slowvolume.BlockConfig{FS: "ext4", Size: rowSize, Dir: t.TempDir()})
		group, err := slowvolume.NewCgroup(v.Device(), limit)
		slowtest.Need(t, "cgroup", err)
		t.Cleanup(func() {
			if err := group.Close(); err != nil {
				t.Error(err)
			}
		})
		return ill{dir: v.Path(), enter: entering(group.Dir())}
	}
}

// entering is a command that joins a cgroup and becomes the one behind it.
func entering(cgroup string) []string {
	return []string{"sh", "-c", `echo $$ > "$0/cgroup.procs" && exec "$@"`, cgroup}
}

// filled is a healthy volume that somebody else writes full.
func filled(t *testing.T) ill {
	v := slowtest.Block(t, slowvolume.BlockConfig{FS: "ext4", Size: rowSize, Dir: t.TempDir()})
	intruder := filepath.Join(v.Path(), "intruder")
	var written int64
	return ill{
		dir: v.Path(),
		during: func(ctx context.Context) {
			for ctx.Err() == nil && !programtest.WorkingOn(v.Path())() {
				time.Sleep(20 * time.Millisecond)
			}
			var err error
			if written, err = fill(ctx, intruder, 40<<20); err != nil {
				t.Error(err)
			}
		},
		after: func(t *testing.T) {
			if info, err := os.Stat(intruder); err != nil || info.Size() != written {
				t.Errorf("somebody else's file has %v, %v; it had %d bytes", info, err, written)
			}
			if err := os.Remove(intruder); err != nil {
				t.Error(err)
			}
			programtest.Empty(t, v.Path())
		},
	}
}

// fill writes a file until its volume has no more than so many bytes left.
func fill(ctx context.Context, path string, left int64) (written int64, err error) {
	f, err := os.Create(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	chunk := make([]byte, 16<<20)
	for ctx.Err() == nil {
		var fs unix.Statfs_t
		if err := unix.Fstatfs(int(f.Fd()), &fs); err != nil {
			return written, err
		}
		if free := int64(fs.Bavail) * fs.Bsize; free < left+int64(len(chunk)) {
			return written, nil
		}
		n, err := f.Write(chunk)
		if written += int64(n); err != nil {
			return written, err
		}
	}
	return written, nil
}

// maker makes a volume for a row.
type maker func(*testing.T) ill

// burnt has so many processes beside the run that take all the CPUs they get.
func burnt(burners int, volume maker) maker {
	return func(t *testing.T) ill {
		v := volume(t)
		v.during = func(ctx context.Context) { burn(ctx, t, burners) }
		return v
	}
}

// last is the last part of each period, counted from when a volume's faults are armed, as in a
// fault that stalls or comes in spells.
type last struct{ length, period time.Duration }

// masked has them only in the last part of each period: when the volume is ill, too.
func masked(burners int, when last, volume maker) maker {
	return func(t *testing.T) (v ill) {
		v = volume(t)
		arm, armed := v.begin, make(chan time.Time, 1)
		v.begin = func() {
			armed <- time.Now()
			arm()
		}
		v.during = func(ctx context.Context) {
			for at := (<-armed).Add(when.period - when.length); ctx.Err() == nil; at = at.Add(when.period) {
				select {
				case <-time.After(time.Until(at)):
					during, stop := context.WithDeadline(ctx, at.Add(when.length))
					burn(during, t, burners)
					stop()
				case <-ctx.Done():
				}
			}
		}
		return v
	}
}

// burn keeps CPUs busy until ctx ends.
func burn(ctx context.Context, t *testing.T, burners int) {
	var all []*exec.Cmd
	for range burners {
		// The limit ends one that outlives these tests.
		burner := exec.CommandContext(ctx, "sh", "-c", "ulimit -t 200; while :; do :; done")
		if err := burner.Start(); err != nil {
			if ctx.Err() == nil {
				t.Error(err)
			}
			continue
		}
		all = append(all, burner)
	}
	<-ctx.Done()
	for _, burner := range all {
		_ = burner.Wait() // it was killed
	}
}

// rationed has the program run with a quota of CPUs.
func rationed(processors float64, volume maker) maker {
	return func(t *testing.T) ill {
		v := volume(t)
		group, err := slowvolume.NewCPUQuota(processors)
		slowtest.Need(t, "cgroup", err)
		t.Cleanup(func() {
			if err := group.Close(); err != nil {
				t.Error(err)
			}
		})
		v.enter = entering(group.Dir())
		return v
	}
}

// armed begins the run so long after the volume's faults were armed: one with a long period is
// well at first.
func armed(wait time.Duration, volume maker) maker {
	return func(t *testing.T) ill {
		v := volume(t)
		arm := v.begin
		v.begin = func() {
			arm()
			time.Sleep(wait)
		}
		return v
	}
}
