package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"storebench/cmd/storebench/internal/engine"
	"storebench/cmd/storebench/internal/oncall/checkup"
	"storebench/cmd/storebench/internal/oncall/machine"
	"storebench/internal/host"
	"storebench/internal/monitor"
)

// machine looks at this machine: what runs on it, and, where nobody names other servers, what
// JetStream suffers from here. What it returns does the part that waits for volumes.
func (l *looking) machine(ctx context.Context) func(*looking) error {
	l.dir = l.store
	around, rest := engine.Machine(ctx, l.store)
	l.processes = around.Servers
	l.hidden(around)
	only := l.store == "" && len(l.processes) == 1 && l.processes[0].StoreDir != ""
	if only && !l.named() {
		p := l.processes[0]
		l.dir, l.root = p.Reach(p.StoreDir), p.Reach("")
	}
	return func(l *looking) error {
		on, around, err := rest()
		for _, s := range around.Servers {
			l.stores[s.PID] = s.Store
		}
		if err != nil || l.store == "" && (l.named() || len(l.processes) == 0) {
			return err
		}
		if only {
			if below, err := engine.VolumeFacts(ctx, l.dir); err == nil {
				on = below
				on.Path = l.processes[0].StoreDir
			}
		}
		l.seen.Facts = machine.Examine(on, around)
		return nil
	}
}

// hidden says that a container does not see the servers of its machine, where they are asked.
func (l *looking) hidden(around host.Facts) {
	if l.store != "" || l.named() && !slices.ContainsFunc(l.monitors, loopback.MatchString) {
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

// storingIn are the processes that have a directory as their store_dir, or as the directory jetstream in it.
func storingIn(dir string, processes []host.Server) []host.Server {
	dir, _ = filepath.Abs(dir)
	return slices.DeleteFunc(slices.Clone(processes), func(p host.Server) bool {
		return p.StoreDir == "" || filepath.Clean(p.StoreDir) != dir && filepath.Join(p.StoreDir, "jetstream") != dir
	})
}

// local are the servers of processes of this machine, with their logs in found.
func (l *looking) local(processes []host.Server) (asked []*monitor.Server) {
	for _, p := range processes {
		if p.Log != "" {
			l.found = append(l.found, p.Reach(p.Log))
		}
		s, err := monitor.At(p.Monitor)
		if p.Monitor == "" || err != nil {
			l.seen.Missed = append(l.seen.Missed, checkup.Missed{
				What: fmt.Sprintf("monitoring of nats-server (process %d)", p.PID), Why: "no port of it is known: http_port: 8222 in nats.conf opens one, --monitor names it",
			})
			continue
		}
		if slices.ContainsFunc(asked, func(other *monitor.Server) bool { return other.Name == s.Name }) {
			continue // a server is not asked more often for a process that names its port
		}
		s.Found = true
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
