package host

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"storebench/internal/sys/linux"
)

// Look finds out what is known of this machine. It returns when ctx does: what gave no
// answer until then is in Unread, and the goroutine that waits for it is left behind.
func Look(ctx context.Context, q Question) Facts {
	return thisMachine.look(ctx, q)
}

// Own tells pressure, memory, this process's limits and the clock alone, which the kernel
// answers at once.
func Own() Facts {
	f := Facts{At: time.Now().UTC()}
	thisMachine.readMachine(&f)
	return f
}

// thisMachine is the one that runs here.
var thisMachine = machine{linux.Host, "/dev/kmsg"}

// machine is where a kernel shows what it knows.
type machine struct {
	linux.Kernel
	log string
}

// part fills its own fields of the facts.
type part struct {
	what string
	read func(context.Context, *Facts)
}

func (m machine) look(ctx context.Context, q Question) Facts {
	parts := []part{
		{"the machine's pressure, memory and clock", func(_ context.Context, f *Facts) { m.readMachine(f) }},
		{"the nats-server processes", func(ctx context.Context, f *Facts) { m.readServers(ctx, f, q.Configured) }},
		{"the kernel's messages", func(_ context.Context, f *Facts) { m.readMessages(f, q.Devices) }},
		{"the health of the disks", func(ctx context.Context, f *Facts) { readHealth(ctx, f, m.disks(q.Devices)) }},
	}
	all := Facts{At: time.Now().UTC()}
	for i, found := range answers(ctx, parts, func(p part) (f Facts) { p.read(ctx, &f); return f }) {
		if found == nil {
			all.unread(parts[i].what, fmt.Errorf("no answer within %v: a process or a device hangs", time.Since(all.At).Round(time.Second)), "")
			continue
		}
		all.add(*found)
	}
	return all
}

// answers asks all at the same time and returns their answers when ctx ends at the latest, with
// nil for those that gave none until then. They are left behind.
func answers[Q, A any](ctx context.Context, all []Q, ask func(Q) A) []*A {
	got, given := make([]*A, len(all)), make([]chan A, len(all))
	for i, q := range all {
		given[i] = make(chan A, 1)
		go func() { given[i] <- ask(q) }()
	}
	for i := range all {
		select {
		case a := <-given[i]:
			got[i] = &a
			continue
		case <-ctx.Done():
		}
		select {
		case a := <-given[i]: // it came while an earlier one was waited for
			got[i] = &a
		default:
		}
	}
	return got
}

// add takes over what one part found.
func (f *Facts) add(part Facts) {
	if part.Clock != nil {
		f.Pressure, f.Memory, f.Limits, f.Clock = part.Pressure, part.Memory, part.Limits, part.Clock
	}
	f.Messages = append(f.Messages, part.Messages...)
	f.Disks = append(f.Disks, part.Disks...)
	f.Servers = append(f.Servers, part.Servers...)
	f.Unread = append(f.Unread, part.Unread...)
}

func (f *Facts) unread(what string, err error, remedy string) {
	f.Unread = append(f.Unread, Unread{What: what, Why: err.Error(), Remedy: remedy})
}

// virtual are drivers of disks that have no health to tell.
var virtual = []string{"virtio_blk", "vbd"}

// disks are those devices that have hardware of their own below them.
func (m machine) disks(devices []string) (disks []string) {
	for _, name := range devices {
		hardware := filepath.Join(m.Sys, "block", name, "device")
		driver, err := filepath.EvalSymlinks(filepath.Join(hardware, "driver"))
		if _, missing := os.Stat(hardware); missing == nil && (err != nil || !slices.Contains(virtual, filepath.Base(driver))) {
			disks = append(disks, name)
		}
	}
	return disks
}
