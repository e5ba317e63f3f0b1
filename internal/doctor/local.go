package doctor

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"storebench/internal/doctor/checkup"
	"storebench/internal/doctor/machine"
	"storebench/internal/engine/sysinfo"
	"storebench/internal/nats/monitor"
	"storebench/internal/sys/host"
)

// machine looks at this machine: what runs on it, and, where nobody names other servers, what
// JetStream suffers from here. What it returns does the part that waits for volumes.
func (l *collector) machine(ctx context.Context) func(*collector) error {
	l.dir = l.Store
	around, rest := sysinfo.Machine(ctx, l.Store)
	l.processes = around.Servers
	l.hidden(around)
	if len(l.processes) > 0 && (!l.named() || l.storeAlone()) {
		l.paths = pathsTask{l.Store, l.processes}.ask(ctx)
	}
	only := l.Store == "" && len(l.processes) == 1 && l.processes[0].StoreDir != ""
	if only && !l.named() {
		l.dir, l.root = l.paths[0].Store, l.processes[0].Reach("")
	}
	return func(l *collector) error {
		on, around, err := rest()
		for _, s := range around.Servers {
			l.stores[s.PID] = s.Store
		}
		if err != nil || l.Store == "" && (l.named() || len(l.processes) == 0) {
			return err
		}
		if only {
			if below, err := sysinfo.Volume(ctx, l.dir); err == nil {
				on = below
				on.Path = l.processes[0].StoreDir
			}
		}
		l.seen.Facts = machine.Examine(on, around)
		return nil
	}
}

// hidden says that a container does not see the servers of its machine, where they are asked.
func (l *collector) hidden(around host.Facts) {
	if l.Store != "" || l.named() && !slices.ContainsFunc(l.Monitors, loopback.MatchString) {
		return // the facts tell it, or the servers are elsewhere
	}
	for _, u := range around.Unread {
		if u.What == host.Processes {
			l.miss(u.What, fmt.Errorf("%s; %s", u.Why, u.Remedy), false)
		}
	}
}

// loopback finds the addresses of this machine.
var loopback = regexp.MustCompile(`^(https?://)?([^/@]*@)?(localhost|127\.|\[::1\])`)

// storeAlone says that a store is named, and no server.
func (f *Options) storeAlone() bool {
	return f.Store != "" && f.Server == "" && f.Context == "" && len(f.Monitors)+len(f.archived) == 0
}

// local are the servers of this machine, or the one that runs on the store that is given, with their logs in found.
func (l *collector) local() (asked []*monitor.Server) {
	for i, p := range l.processes {
		if l.named() && !l.paths[i].OnDir {
			continue
		}
		if p.Log != "" {
			l.found = append(l.found, l.paths[i].Log)
		}
		s, err := monitor.Found(p.Monitor)
		if p.Monitor == "" || err != nil {
			l.seen.Missed = append(l.seen.Missed, checkup.Missed{
				What: fmt.Sprintf("monitoring of nats-server (process %d)", p.PID), Why: "no port of it is known: http_port: 8222 in nats.conf opens one, --monitor names it",
			})
			continue
		}
		if slices.ContainsFunc(asked, func(other *monitor.Server) bool { return other.Name == s.Name }) {
			continue // a server is not asked more often for a process that names its port
		}
		asked = append(asked, s)
	}
	return asked
}

// deviceBelow is the block device below a server's store, as /proc/diskstats names it; empty
// where it is not known.
func deviceBelow(p host.Server) string {
	if p.Mount == nil {
		return ""
	}
	link, err := os.Readlink("/sys/dev/block/" + p.Mount.Number)
	if err != nil {
		return ""
	}
	return filepath.Base(link)
}
