package store

import (
	"fmt"
	"math"
	"time"

	"storebench/internal/nats/storedir"
	"storebench/internal/page"
	"storebench/results/measure"
)

// Cost is what the server will do with the store one day, in files and bytes.
type Cost struct {
	Name  string `json:"name"` // "restart-killed"; stable
	Title string `json:"title"`
	// Files are opened, Bytes read or written, Syncs are the synced writes among it.
	Files int64 `json:"files"`
	Bytes int64 `json:"bytes"`
	Syncs int64 `json:"syncs,omitempty"`
	// Seconds is by the figures of a saved run; nil where it does not have them. By says
	// which, in words.
	Seconds *float64 `json:"seconds,omitempty"`
	By      string   `json:"by,omitempty"`
	Note    string   `json:"note"`
}

// costs are what this store will cost, from its files and the code of nats-server 2.15.
func costs(store *storedir.Store, on Volume) []Cost {
	sum := total(store)
	clean, killed := sum.restart()
	list := []Cost{clean, killed, sum.fullState(), sum.sync()}
	if n := len(store.Groups); n > 0 {
		list = append(list, election(n, on))
	}
	list = append(list, catchup(store))
	for i := range list {
		list[i].time(on.Run, len(store.Groups))
	}
	return list
}

// time is how long it takes by what a run measured on the volume. A real server does much
// of it side by side, and a group is not a store: it is a figure to plan with.
func (c *Cost) time(by Figures, groups int) {
	var seconds float64
	switch {
	case c.Name == "restart-clean" || c.Name == "restart-killed":
		seconds, c.By = float64(c.Bytes)/by.Recovery, "at the throughput of the run's recovery"
	case c.Name == "election-storm":
		seconds, c.By = float64(groups)/by.Elections, "at the rate of the run's election storm"
	case c.Name == "catchup":
		seconds, c.By = float64(c.Bytes)/by.Write, "at the run's throughput of writes, on the volume that receives"
	default:
		if c.Bytes > 0 {
			seconds = float64(c.Bytes) / by.Write
		}
		seconds += float64(c.Syncs) * by.Flush
		c.By = "by the run's flushes, one after the other"
		if c.Syncs > 0 && by.Flush == 0 {
			seconds = 0
		}
	}
	if seconds > 0 && !math.IsInf(seconds, 0) {
		c.Seconds = &seconds
		return
	}
	c.By = ""
}

// totals are sums over all logs of a store: its streams' and its Raft groups'.
type totals struct {
	logs, blocks, blockBytes int64
	stateFiles, stateBytes   int64
	largestState             int64
	tailBytes                int64 // of the last blocks, as far as a clean start reads them
	outdatedBytes            int64 // of the blocks that a start now would read
	outdated                 int64 // logs
	keys                     int64
	otherFiles, otherBytes   int64 // consumers' states, side files, snapshots, configurations
}

func total(store *storedir.Store) totals {
	var t totals
	for _, s := range store.Streams {
		t.add(s.Log)
		t.otherFiles += s.Files - s.Log.Blocks - s.Log.EncryptedBlocks - 1
		for _, c := range s.Consumers {
			t.otherBytes += c.StateBytes
		}
	}
	for _, g := range store.Groups {
		t.add(g.Log)
		t.otherFiles += max(g.Files-g.Log.Blocks-g.Log.EncryptedBlocks-1, 0)
		if g.Snapshot != nil {
			t.otherBytes += g.Snapshot.Bytes
		}
	}
	return t
}

func (t *totals) add(l storedir.Log) {
	if l.Blocks == 0 && l.State == nil {
		return
	}
	t.logs++
	t.blocks += l.Blocks
	t.blockBytes += l.BlockBytes
	t.keys += l.EncryptedBlocks
	t.otherBytes += l.SideBytes
	t.tailBytes += min(8, l.LastBlockBytes)
	if l.EncryptedBlocks > 0 {
		t.tailBytes += l.LastBlockBytes
	}
	if l.State == nil || l.State.Outdated != "" {
		t.outdated++
		t.outdatedBytes += l.BlockBytes
	}
	if l.State != nil {
		t.stateFiles++
		t.stateBytes += l.State.Bytes
		t.largestState = max(t.largestState, l.State.Bytes)
	}
}

func (t totals) restart() (clean, killed Cost) {
	clean = Cost{
		Name: "restart-clean", Title: "restart after a clean stop",
		Files: t.stateFiles + t.logs + t.otherFiles, Bytes: t.stateBytes + t.tailBytes + t.otherBytes,
		Note: "reads the state files, the end of each stream's last block (all of an encrypted one), consumers and snapshots",
	}
	killed = Cost{
		Name: "restart-killed", Title: "restart after a kill, at worst",
		Files: t.blocks + t.keys + t.otherFiles, Bytes: t.blockBytes + t.otherBytes,
		Note: fmt.Sprintf("reads every block; with today's state files only those of %d of %d logs: %s", t.outdated, t.logs, page.Size(t.outdatedBytes)),
	}
	return clean, killed
}

func (t totals) fullState() Cost {
	return Cost{
		Name: "full-state", Title: "WriteFullState of all logs", Files: t.stateFiles, Bytes: t.stateBytes, Syncs: t.stateFiles,
		Note: "every 2 to 2.5 min for each log that was written to, and at a stop; the largest file " + page.Size(t.largestState),
	}
}

func (t totals) sync() Cost {
	return Cost{
		Name: "sync", Title: "periodic sync, at least", Files: 2 * t.logs, Bytes: 0, Syncs: 2 * t.logs,
		Note: "if all logs were written to within sync_interval (2 min): an fsync of each state file, each last block, and each other block that was written to",
	}
}

func election(groups int, on Volume) Cost {
	n := 2 * int64(groups)
	took := fmt.Sprintf("%s with 4 slots, %s with 16 and %s with 4,096", page.Duration(electionTime(groups, 4)), page.Duration(electionTime(groups, 16)), page.Duration(electionTime(groups, 4096)))
	if on.Slots > 0 {
		took = fmt.Sprintf("%s with %d slots", page.Duration(electionTime(groups, on.Slots)), on.Slots)
	}
	note := "2 synced writes for each group, its term and its vote; at 10 ms each that takes " + took
	return Cost{Name: "election-storm", Title: fmt.Sprintf("election of %s", measure.Plural(groups, "group")), Files: n, Bytes: 16 * n, Syncs: n, Note: note}
}

func catchup(store *storedir.Store) Cost {
	c := Cost{Name: "catchup", Title: "catch-up of the largest stream", Note: "no stream has messages"}
	for _, s := range store.Streams {
		if s.Log.BlockBytes > c.Bytes {
			c.Files, c.Bytes = s.Log.Blocks, s.Log.BlockBytes
			c.Note = s.Account + " > " + s.Name + ": one node reads it and sends it over the route, the other one writes it"
		}
	}
	return c
}

// sentence is a cost as a person reads it.
func (c Cost) sentence() string {
	took := ""
	if c.Seconds != nil {
		took = "under 1 ms " + c.By
		if d := time.Duration(*c.Seconds * float64(time.Second)); d >= time.Millisecond {
			took = page.Duration(d) + " " + c.By
		}
	}
	return page.List(measure.Plural(c.Files, "file"), page.If(c.Bytes > 0, "%s", page.Size(c.Bytes)), page.If(c.Syncs > 0, "%s", measure.Plural(c.Syncs, "synced write")), took) + "; " + c.Note
}
