package main

import (
	"testing"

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
