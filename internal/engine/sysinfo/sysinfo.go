// Package sysinfo collects read-only facts about a volume and the machine.
// Workers do the reading, so every call returns even if a volume hangs.
package sysinfo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/cmderr"
	"storebench/internal/engine/task"
	"storebench/internal/nats/config"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/storedir"
	"storebench/internal/sys/host"
	"storebench/internal/sys/volume"
	"storebench/internal/worker"
	"storebench/results/system"
)

// The timeouts are short because a person is waiting.
const (
	deviceTimeout    = time.Second            // for a volume to report its devices; the mount table is the fallback
	volumeTimeout    = 12 * time.Second       // for a volume that is slow but responsive
	hostTimeout      = 6 * time.Second        // for the machine, including disk health
	hostMargin       = 500 * time.Millisecond // the worker stops this much earlier, to report what it has
	storesTimeout    = 10 * time.Second       // for the sizes of all stores
	storeIdleTimeout = 5 * time.Second        // shorter than usual: the wait for the machine came first

	parallelStores = 4 // each worker takes about 50 MB
)

// Machine returns the machine's facts without waiting for volumes. rest waits for the volume of
// dir and for the servers' stores; dir may be empty. If the volume hangs, its facts come from the
// mount table and are marked Unresponsive. Other failures are in the machine's ReadFailures.
func Machine(ctx context.Context, dir string) (machine host.Facts, rest func() (system.Volume, host.Facts, error)) {
	var vol system.Volume
	var err error
	volumeDone := make(chan struct{})
	go func() {
		defer close(volumeDone)
		if dir != "" {
			vol, err = Volume(ctx, dir)
		}
	}()
	var devices []string
	select {
	case <-volumeDone:
		if err != nil {
			return machine, func() (system.Volume, host.Facts, error) { return vol, machine, err }
		}
		devices = vol.Devices()
	case <-time.After(deviceTimeout):
		if mounted, err := volume.InspectMountTable(dir); err == nil {
			devices = mounted.Devices()
		}
	}
	machine, failed := hostTask.Call(ctx, "facts", devices, worker.Timeouts{Total: hostTimeout})
	if failed != nil && ctx.Err() == nil {
		machine.ReadFailures = append(machine.ReadFailures, host.ReadFailure{Item: "machine's state", Reason: failed.Error(), Incomplete: true})
	}
	return machine, func() (system.Volume, host.Facts, error) {
		complete := machine
		complete.Servers = slices.Clone(machine.Servers)
		measureStores(ctx, &complete)
		<-volumeDone
		if err == nil {
			err = context.Cause(ctx)
		}
		return vol, complete, err
	}
}

// Volume describes the volume that holds dir. If the volume is slow or hung, the facts are marked
// Incomplete or Unresponsive. It returns a usage error if dir is not an accessible directory.
func Volume(ctx context.Context, dir string) (system.Volume, error) {
	return volumeWithTimeout(ctx, dir, volumeTimeout)
}

func volumeWithTimeout(ctx context.Context, dir string, timeout time.Duration) (system.Volume, error) {
	errSlow := errors.New("the volume is slow")
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errSlow)
	defer cancel()
	vol, err := volumeTask.Call(ctx, "the volume of "+dir, dir, worker.Timeouts{Idle: worker.IdleTimeout})
	switch {
	case errors.Is(err, errSlow):
		// Under CPU contention this deadline can precede the idle timeout, so the volume may be hung.
		vol.Path, vol.Incomplete = cmp.Or(vol.Path, dir), true
		vol.Notes = append(vol.Notes, fmt.Sprintf("the inspection did not finish within %v: the volume is slow or hung, or the machine is overloaded", timeout))
		return vol, nil
	case errors.Is(err, worker.ErrTimeout) && vol.Path != "":
		vol.Unresponsive = true
		vol.Notes = append(vol.Notes, fmt.Sprintf("the volume did not respond within %v", worker.IdleTimeout))
		return vol, nil
	}
	return vol, task.RestoreUsage(err)
}

// measureStores fills in the used and free space of each server's store.
func measureStores(ctx context.Context, machine *host.Facts) {
	var all errgroup.Group
	all.SetLimit(parallelStores)
	timeout := min(storesTimeout, parallelStores*storesTimeout/time.Duration(max(1, len(machine.Servers))))
	errTooLarge := fmt.Errorf("not read within %v: the store is large, or its volume is slow", timeout.Round(time.Millisecond))
	failed := make([]error, len(machine.Servers))
	for i := range machine.Servers {
		s := &machine.Servers[i]
		if s.StoreDir == "" {
			continue
		}
		all.Go(func() error {
			storeCtx, stop := context.WithTimeoutCause(ctx, timeout, errTooLarge)
			defer stop()
			s.Store, failed[i] = storeTask.Call(storeCtx, s.StoreDir, storePath{Root: s.HostPath(""), Dir: s.StoreDir}, worker.Timeouts{Idle: storeIdleTimeout})
			return nil
		})
	}
	_ = all.Wait() // none returns an error
	for i, err := range failed {
		if err == nil {
			continue
		}
		s := machine.Servers[i]
		unread := host.ReadFailure{PID: s.PID, Item: fmt.Sprintf("store of nats-server %d", s.PID), Reason: strings.ReplaceAll(err.Error(), s.HostPath(""), "")}
		unread.Hung, unread.Incomplete = errors.Is(err, worker.ErrTimeout), errors.Is(err, errTooLarge)
		if !unread.Hung && !unread.Incomplete {
			unread.Remedy = "run as root or as the server's user"
		}
		machine.ReadFailures = append(machine.ReadFailures, unread)
	}
}

var (
	volumeTask = task.Define("volume-facts", inspectVolume)
	hostTask   = task.Define("host-facts", inspectHost)
	storeTask  = task.Define("store-size", func(ctx context.Context, p storePath, out task.Out[*host.Store]) error {
		return p.measure(ctx, out.Send)
	})
)

// inspectVolume sends increasingly complete facts, the first without touching the volume.
func inspectVolume(_ context.Context, dir string, out task.Out[system.Volume]) error {
	if mounted, err := volume.InspectMountTable(dir); err == nil {
		out.Send(mounted)
	}
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ENOTDIR):
		return cmderr.Usagef("cannot access %s (%v): specify a directory on the volume", dir, errors.Unwrap(err))
	case err != nil:
		return err
	case !info.IsDir():
		return cmderr.Usagef("%s is not a directory: specify a directory on the volume", dir)
	}
	found, err := volume.Inspect(dir)
	if err != nil {
		return err
	}
	out.Send(found)
	if found.InMemory() {
		return nil
	}
	latency, err := volume.DirectRead(found) // everything so far may have come from a cache
	switch {
	case errors.Is(err, volume.ErrNotSupported): // ReadLatency stays 0
	case err != nil:
		found.ReadError = err.Error()
	default:
		found.ReadLatency = latency.Seconds()
	}
	out.Send(found)
	return nil
}

// inspectHost sends the facts of this machine, its nats-server processes and the given block devices.
func inspectHost(ctx context.Context, devices []string, out task.Out[host.Facts]) error {
	ctx, stop := context.WithTimeout(ctx, hostTimeout-hostMargin)
	defer stop()
	found := host.Inspect(ctx, host.Options{Devices: devices, ReadConfig: readConfig})
	for i := range found.Servers {
		setDefaultSemaphore(&found.Servers[i])
	}
	out.Send(found)
	return nil
}

// readConfig reads a server's configuration file.
func readConfig(file string, maxBytes int64, lookupEnv func(string) (string, bool)) (host.Settings, error) {
	c, err := config.Source{LookupEnv: lookupEnv, Open: openAsServer, MaxBytes: maxBytes}.Read(file)
	return host.Settings{
		JetStream: c.JetStream, StoreDir: c.StoreDir, MaxFileStore: c.MaxFileStore, MaxConcurrentIO: c.MaxConcurrentIO,
		Monitor: c.Monitor, LogFile: c.LogFile, Name: c.Name, Host: c.Host, BasePath: c.BasePath, ConfigRejected: c.Rejected != nil,
	}, err
}

// rootOfProcess matches a process's root directory at the start of a path.
var rootOfProcess = regexp.MustCompile(`^/proc/\d+/root\b`)

// openAsServer opens a regular file, resolving symbolic links within the server's root directory.
func openAsServer(name string) (*os.File, error) {
	if root := rootOfProcess.FindString(name); root != "" {
		name = ResolveInRoot(root, name[len(root):])
	}
	return volume.OpenRegular(name)
}

// setDefaultSemaphore fills in the I/O semaphore size that follows from a server's version and CPUs.
func setDefaultSemaphore(s *host.Server) {
	if s.IOSemaphore > 0 || s.Version == "" {
		return
	}
	cores := runtime.NumCPU()
	if set, err := strconv.Atoi(s.MaxProcs); err == nil && set > 0 {
		cores = set
	} else if s.CPUs > 0 {
		cores = max(1, int(s.CPUs))
	}
	if size, _, err := natsfs.DefaultSemaphoreSize(s.Version, cores); err == nil {
		s.IOSemaphore = size
	}
}

// maxLinks is how many links Linux follows in a path (path_resolution(7)).
const maxLinks = 40

// ResolveInRoot resolves the symbolic links of path within root. The kernel would resolve a
// container's absolute link against our root instead. It touches the volume.
func ResolveInRoot(root, path string) string {
	at, rest := "/", strings.Split(path, "/")
	for links := 0; len(rest) > 0; {
		next := filepath.Join(at, rest[0])
		rest = rest[1:]
		target, err := os.Readlink(root + next)
		switch {
		case next == "/", errors.Is(err, syscall.EINVAL): // no link
			at = next
			continue
		case err != nil, links == maxLinks: // opening it reports the error
			return root + filepath.Join(next, strings.Join(rest, "/"))
		}
		if links++; filepath.IsAbs(target) {
			at = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return root + at
}

// storePath is a server's store directory, and the root of the mount namespace in which it applies.
type storePath struct {
	Root string // the server's root directory, as seen by this process
	Dir  string // as seen by the server
}

// measure sends the size of the store. Until then it sends nil once per second, as a heartbeat.
func (p storePath) measure(ctx context.Context, send func(*host.Store)) error {
	p.Dir = ResolveInRoot(p.Root, p.Dir)
	existing := p.Dir
	if _, err := os.Lstat(existing); errors.Is(err, fs.ErrNotExist) {
		existing = filepath.Dir(existing)
	}
	free, err := volume.FreeSpace(existing)
	if err != nil {
		return err
	}
	found := &host.Store{Available: free.Bytes, VolumeSize: free.Size, Pool: free.Pool, Inodes: free.Inodes, InodesKnown: free.InodesKnown}
	dir, err := storedir.Find(p.Dir)
	if _, none := errors.AsType[*storedir.NotStoreError](err); none || existing != p.Dir { // no stream yet, or one behind a link
		_, err := os.Lstat(p.Dir + "/jetstream")
		found.Empty = errors.Is(err, fs.ErrNotExist)
		send(found)
		return nil
	} else if err != nil {
		return err
	}
	var last time.Time
	read, err := storedir.Read(ctx, dir, storedir.Options{Progress: func(int64, int64) {
		if time.Since(last) >= time.Second {
			last = time.Now()
			send(nil)
		}
	}})
	if err != nil {
		return err
	}
	found.Used, found.Empty = read.Bytes, read.Bytes == 0 && read.Complete()
	for _, s := range read.Streams {
		if s.Config == nil || s.Config.MaxBytes <= 0 {
			found.UnboundedStreams++
			continue
		}
		found.TotalMaxBytes += s.Config.MaxBytes
	}
	send(found)
	return nil
}
