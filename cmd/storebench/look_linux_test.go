package main

import (
	"fmt"
	"testing"

	"storebench/cmd/storebench/internal/oncall/checkup"
	"storebench/cmd/storebench/internal/worker"
	"storebench/internal/host"
)

// TestUserOf: a store's user is that of the server on it, and of no other.
func TestUserOf(t *testing.T) {
	root := new(uint32(0))
	processes := []host.Server{{User: root}, {StoreDir: "/other", User: new(uint32(7))}, {StoreDir: "/data/", User: root}}
	for dir, want := range map[string]*uint32{"/data": root, "/data/jetstream/": root, "/data/copy": nil, "/jetstream": nil} {
		if got := userOf(dir, processes); got != want {
			t.Errorf("%s: %v", dir, got)
		}
	}
}

// TestMiss: a path is said once.
func TestMiss(t *testing.T) {
	for what, want := range map[string]string{"the store /mnt/x": "no answer", "a log": "/mnt/x: no answer"} {
		l := looking{seen: &checkup.Seen{}}
		l.miss(what, fmt.Errorf("/mnt/x: %w", worker.ErrNoAnswer), true)
		if m := l.seen.Missed[0]; m.Why != want || !m.Hangs {
			t.Errorf("%+v", m)
		}
	}
}
