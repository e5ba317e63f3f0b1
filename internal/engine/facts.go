package engine

import (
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

	"storebench/internal/nats/config"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/storedir"
	"storebench/internal/sys/host"
	"storebench/internal/sys/volume"
	processes "storebench/internal/worker"
	"storebench/results/system"
)

// Bounds of a look that measures nothing: an engineer waits for it.
const (
	deviceWait = time.Second      // for a volume to tell its devices; the mount table has them, too
	lookWait   = 12 * time.Second // for a volume that answers, and is slow
	hostWait   = 6 * time.Second  // for the machine, a disk's health included
	storeWait  = 10 * time.Second // for the sizes of all servers' stores
	storeHangs = 5 * time.Second  // for a sign of life from it: the machine was waited for before
	stopShort  = 500 * time.Millisecond

	storesAtOnce = 4 // each by a worker, which takes some 50 MB
)

// Facts finds out what is known of the volume of dir and of the machine, and writes
// nothing. Workers ask, so that it ends in time also when the volume hangs: its facts are
// Silent then, and tell what the mount table has. What else gave no answer is in the
// machine's Unread.
func Facts(ctx context.Context, dir string) (system.Volume, host.Facts, error) {
	_, rest := Machine(ctx, dir)
	return rest()
}

// Machine is Facts for who does not want to wait for volumes: rest does that. An empty dir
// leaves its volume out.
func Machine(ctx context.Context, dir string) (machine host.Facts, rest func() (system.Volume, host.Facts, error)) {
	var on system.Volume
	var err error
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		if dir != "" {
			on, err = VolumeFacts(ctx, dir)
		}
	}()
	var devices []string
	select {
	case <-answered:
		if err != nil {
			return machine, func() (system.Volume, host.Facts, error) { return on, machine, err }
		}
		devices = on.Devices()
	case <-time.After(deviceWait):
		if seen, err := volume.Glance(dir); err == nil {
			devices = seen.Devices()
		}
	}
	failed := call(ctx, "facts", task{Host: &hostTask{Devices: devices}}, hostWait, func(ev event) {
		if ev.Host != nil {
			machine = *ev.Host
		}
	})
	if failed != nil && ctx.Err() == nil {
		machine.Unread = append(machine.Unread, host.Unread{What: "the machine", Why: failed.Error()})
	}
	return machine, func() (system.Volume, host.Facts, error) {
		whole := machine
		whole.Servers = slices.Clone(machine.Servers)
		measureStores(ctx, &whole)
		<-answered
		if err == nil {
			err = context.Cause(ctx)
		}
		return on, whole, err
	}
}

// VolumeFacts is the part of Facts that is about the volume. It hears first what the mount table says, then what the volume does.
func VolumeFacts(ctx context.Context, dir string) (on system.Volume, err error) {
	slow := errors.New("the volume is slow")
	within, stop := context.WithTimeoutCause(ctx, lookWait, slow)
	defer stop()
	err = ask(within, "the volume of "+dir, task{Facts: &factsTask{Dir: dir}}, processes.Timeouts{Idle: processes.IdleTimeout}, func(ev event) {
		if ev.Facts != nil {
			on = *ev.Facts
		}
	})
	switch {
	case on.Path == "":
	case errors.Is(err, errNoAnswer):
		on.Silent = true
		on.Notes = append(on.Notes, fmt.Sprintf("the volume gave no answer within %v", processes.IdleTimeout))
		return on, nil
	case errors.Is(err, slow):
		on.Notes = append(on.Notes, fmt.Sprintf("the volume answers so slowly that not all of it could be looked at within %v", lookWait))
		return on, nil
	}
	return on, asUserError(err)
}

// measureStores fills in what the servers store and what room they have.
func measureStores(ctx context.Context, machine *host.Facts) {
	var all errgroup.Group
	all.SetLimit(storesAtOnce)
	share := min(storeWait, storesAtOnce*storeWait/time.Duration(max(1, len(machine.Servers))))
	large := fmt.Errorf("it was not read within %v: it is large, or its volume is slow", share.Round(time.Millisecond))
	failed := make([]error, len(machine.Servers))
	for i := range machine.Servers {
		s := &machine.Servers[i]
		if s.StoreDir == "" {
			continue
		}
		all.Go(func() error {
			within, stop := context.WithTimeoutCause(ctx, share, large)
			defer stop()
			wait := processes.Timeouts{Idle: storeHangs}
			failed[i] = ask(within, s.StoreDir, task{Store: &storeTask{Root: s.Reach(""), Dir: s.StoreDir}}, wait, func(ev event) {
				if ev.Store != nil {
					s.Store = ev.Store
				}
			})
			return nil
		})
	}
	_ = all.Wait() // none returns an error
	for i, err := range failed {
		if err == nil {
			continue
		}
		s := machine.Servers[i]
		lost := host.Unread{What: fmt.Sprintf("the store of nats-server %d", s.PID), Why: strings.ReplaceAll(err.Error(), s.Reach(""), "")}
		if lost.Hangs = errors.Is(err, errNoAnswer); !lost.Hangs && !errors.Is(err, large) {
			lost.Remedy = "run it as root or as the user of nats-server"
		}
		machine.Unread = append(machine.Unread, lost)
	}
}

// facts tells of a volume, first without touching it.
func (w *worker) facts(t factsTask) error {
	if seen, err := volume.Glance(t.Dir); err == nil {
		w.send(event{Facts: &seen})
	}
	info, err := os.Stat(t.Dir)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ENOTDIR):
		return usagef("%s cannot be looked at (%v): name a directory on the volume", t.Dir, errors.Unwrap(err))
	case err != nil:
		return err
	case !info.IsDir():
		return usagef("%s is not a directory: name one on the volume", t.Dir)
	}
	found, err := volume.Inspect(t.Dir)
	if err != nil {
		return err
	}
	w.send(event{Facts: &found})
	if found.InMemory() {
		return nil
	}
	took, err := volume.DirectRead(found) // all else may have come out of memory
	switch {
	case errors.Is(err, volume.ErrNotSupported):
		found.Notes = append(found.Notes, "whether its disk answers: there is nothing on it that this user may read past the page cache; run it as root")
	case err != nil:
		found.Fault = err.Error()
	default:
		found.Answer = took.Seconds()
	}
	w.send(event{Facts: &found})
	return nil
}

// host tells of the machine before the engine stops waiting.
func (w *worker) host(ctx context.Context, t hostTask) {
	ctx, stop := context.WithTimeout(ctx, hostWait-stopShort)
	defer stop()
	found := host.Look(ctx, host.Question{Devices: t.Devices, Configured: configured})
	for i := range found.Servers {
		chooseSlots(&found.Servers[i])
	}
	w.send(event{Host: &found})
}

// configured reads a server's configuration file for the host's facts.
func configured(file string, most int64, variable func(string) (string, bool)) (host.Settings, error) {
	config, err := config.Source{Variable: variable, Open: openAsServer, Most: most}.Read(file)
	return host.Settings{
		JetStream: config.JetStream, StoreDir: config.StoreDir, MaxFileStore: config.MaxFileStore, Slots: config.Slots,
		Monitor: config.Monitor, LogFile: config.LogFile, Name: config.Name, Host: config.Host, BasePath: config.BasePath,
	}, err
}

// rootOfProcess finds the root directory at the beginning of a path.
var rootOfProcess = regexp.MustCompile(`^/proc/\d+/root\b`)

// openAsServer opens a regular file of a process, and follows links as that does.
func openAsServer(name string) (*os.File, error) {
	if root := rootOfProcess.FindString(name); root != "" {
		name = Follow(root, name[len(root):])
	}
	return volume.OpenRegular(name)
}

// chooseSlots fills in those that a server takes by its version and its processors.
func chooseSlots(s *host.Server) {
	if s.Slots > 0 || s.Version == "" {
		return
	}
	cores := runtime.NumCPU()
	if set, err := strconv.Atoi(s.MaxProcs); err == nil && set > 0 {
		cores = set
	} else if s.CPUs > 0 {
		cores = max(1, int(s.CPUs))
	}
	if slots, _, err := natsfs.SlotsOf(s.Version, cores); err == nil {
		s.Slots = slots
	}
}

// mostLinks is how many links Linux follows in a path (path_resolution(7)).
const mostLinks = 40

// Follow is the path by which this process reaches one below another root directory. The kernel would follow an absolute link of a
// container from our root, not from its own. It touches the volume.
func Follow(root, path string) string {
	at, rest := "/", strings.Split(path, "/")
	for links := 0; len(rest) > 0; {
		next := filepath.Join(at, rest[0])
		rest = rest[1:]
		target, err := os.Readlink(root + next)
		switch {
		case next == "/", errors.Is(err, syscall.EINVAL): // no link
			at = next
			continue
		case err != nil, links == mostLinks: // whoever opens it is told why
			return root + filepath.Join(next, strings.Join(rest, "/"))
		}
		if links++; filepath.IsAbs(target) {
			at = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return root + at
}

// addUp adds up a server's store, and gives a sign of life each second.
func (t storeTask) addUp(ctx context.Context, send func(event)) error {
	t.Dir = Follow(t.Root, t.Dir)
	on := t.Dir
	if _, err := os.Lstat(on); errors.Is(err, fs.ErrNotExist) {
		on = filepath.Dir(on)
	}
	free, err := volume.FreeSpace(on)
	if err != nil {
		return err
	}
	found := &host.Store{Available: free.Bytes, VolumeSize: free.Size, Pool: free.Pool, Inodes: free.Inodes, InodesKnown: free.InodesKnown}
	dir, err := storedir.Find(t.Dir)
	if _, none := errors.AsType[*storedir.NotStoreError](err); none || on != t.Dir { // no stream yet, or one behind a link
		_, err := os.Lstat(t.Dir + "/jetstream")
		found.Gone = errors.Is(err, fs.ErrNotExist)
		send(event{Store: found})
		return nil
	} else if err != nil {
		return err
	}
	var last time.Time
	read, err := storedir.Read(ctx, dir, storedir.Options{Progress: func(int64, int64) {
		if time.Since(last) >= time.Second {
			last = time.Now()
			send(event{}) // a sign of life
		}
	}})
	if err != nil {
		return err
	}
	unread := slices.ContainsFunc(read.Unread.Items, func(i storedir.Item) bool { return !i.Damaged })
	found.Used, found.Gone = read.Bytes, read.Bytes == 0 && !unread
	for _, s := range read.Streams {
		if s.Config == nil || s.Config.MaxBytes <= 0 {
			found.Unbounded++
			continue
		}
		found.Promised += s.Config.MaxBytes
	}
	send(event{Store: found})
	return nil
}
