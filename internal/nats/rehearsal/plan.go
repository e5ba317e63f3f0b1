package rehearsal

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/nats/config"
	"storebench/internal/nats/storedir"
)

// Addresses of a server in a network of its own. Nobody listens at those of its peers.
const (
	clients  = "127.0.0.1:4222"
	monitors = "127.0.0.1:8222"
	routes   = "127.0.0.1:6222"
	peers    = `"nats://127.0.0.1:6223", "nats://127.0.0.1:6224"`
)

const (
	globalAccount = "$G"
	systemAccount = "$SYS"
	// room is more than any store takes: a server refuses streams whose max_bytes do not fit into
	// max_file_store, and without one it asks the volume.
	room = 1 << 50
)

// step is a start as the first process of a view is told of it.
type step struct {
	Kind    Kind   `json:"kind"`
	Version string `json:"version"`
	Program int    `json:"program"`          // which of those that the process was handed
	Linked  bool   `json:"linked,omitempty"` // it is this program
	Config  string `json:"config"`           // the text, with the keys
	// Plain are streams whose messages are to be read.
	Plain []plain `json:"plain,omitempty"`
}

// plan returns the starts of each view.
func plan(store *storedir.Store, opts Options, settings config.StoreSettings) [][]step {
	config := configOf(store, settings, false)
	start := func(kind Kind) step {
		return step{Kind: kind, Version: opts.Server.Version, Linked: opts.Server.Program == "", Config: config}
	}
	next, again := []step{start(Next)}, start(Again)
	if o := opts.Other; o != nil {
		next = append(next, step{Kind: Other, Version: o.Version, Program: 1, Linked: o.Program == "", Config: config}, start(Back))
	}
	if again.Plain = plainStreams(store); again.Plain != nil {
		again.Config = configOf(store, settings, true)
	}
	return [][]step{next, {start(Crashed), again}}
}

// configOf is the text of a configuration with which a server restores a store. One that is in
// a cluster restores replicated streams without its peers, and answers no client then; one that is
// alone refuses them, and lets clients read the others.
//
// The accounts are named, since a server leaves out what is not configured. In operator mode
// they are called by their keys, which are names like others here.
func configOf(store *storedir.Store, settings config.StoreSettings, alone bool) string {
	var top strings.Builder
	fmt.Fprintf(&top, "server_name: %s\nlisten: %q\nhttp: %q\n", config.Quote(cmp.Or(settings.ServerName(), "rehearsal")), clients, monitors)
	accounts := map[string]string{}
	for _, s := range store.Streams {
		if s.Account != globalAccount {
			name := config.Quote(s.Account)
			accounts[s.Account] = fmt.Sprintf("jetstream: enabled, users: [ { user: %s, password: %s } ]", name, name)
		}
	}
	for _, g := range store.Groups {
		if !g.Meta() {
			continue
		}
		if g.Account != systemAccount {
			accounts[g.Account] = ""
			fmt.Fprintf(&top, "system_account: %s\n", config.Quote(g.Account))
		}
		if !alone {
			fmt.Fprintf(&top, "cluster { name: rehearsal, listen: %q, routes: [ %s ] }\n", routes, peers)
		}
	}
	if alone {
		fmt.Fprintf(&top, "authorization { users: [ { user: %q, password: %q } ] }\n", globalAccount, globalAccount)
	}
	if len(accounts) > 0 {
		top.WriteString("accounts {\n")
		for _, name := range slices.Sorted(maps.Keys(accounts)) {
			fmt.Fprintf(&top, "  %q { %s }\n", name, accounts[name])
		}
		top.WriteString("}\n")
	}
	return settings.Config(top.String(), fmt.Sprintf("store_dir: \".\"\nmax_file_store: %d\nmax_memory_store: %d\n", int64(room), int64(room)))
}
