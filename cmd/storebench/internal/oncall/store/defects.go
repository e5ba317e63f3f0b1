package store

import (
	"slices"
	"strings"

	"storebench/cmd/storebench/internal/oncall/finding"
	"storebench/internal/defect"
	"storebench/internal/rehearsal"
	"storebench/internal/storedir"
	"storebench/results"
)

// Facts are those of the store that set off defects of nats-server.
func (i *Inspection) Facts() map[defect.Fact]bool {
	s := i.Store
	facts := map[defect.Fact]bool{"unreadable-file": slices.ContainsFunc(s.Foreign.Items, func(i storedir.Item) bool {
		return strings.Contains(i.Why, "may not read")
	})}
	for _, stream := range s.Streams {
		encrypted := stream.Cipher != storedir.Plain
		note := func(f defect.Fact, holds bool) { facts[f] = facts[f] || holds }
		note("encrypted", encrypted)
		note("compressed", stream.Config != nil && stream.Config.Compression == "s2")
		note("compressed-in-clear", stream.Config != nil && stream.Config.Compression == "s2" && !encrypted)
		note("one-replica", stream.Config != nil && stream.Config.Replicas == 1)
		note("empty-last-block", stream.Log.LastBlock > 1 && stream.Log.LastBlockBytes == 0) // a new stream's first one is empty, too
		for _, consumer := range stream.Consumers {
			note("zeroed-consumer", !encrypted && consumer.State == nil && consumer.StateBytes > 0)
		}
	}
	for _, g := range s.Groups {
		if g.Meta() && g.Snapshot != nil {
			facts["damaged-meta-snapshot"] = !g.Snapshot.Intact
		}
	}
	for _, item := range s.Leftovers.Items {
		if strings.Contains(item.Path, "__msgs__") {
			facts["purge-interrupted"] = true
		}
		if strings.Contains(item.Path, "/snapshots/") && strings.HasSuffix(item.Path, ".tmp") {
			facts["unfinished-snapshot"] = true
		}
	}
	return facts
}

// downgrades are the defects that a rehearsed version will meet in a cluster, where it does not know the ack_policy of a consumer.
// The rehearsal does not get so far: it has no other servers.
func (i *Inspection) downgrades() (found []*finding.Finding) {
	for _, s := range i.Rehearsal.Starts {
		facts := map[defect.Fact]bool{
			"clustered": slices.ContainsFunc(i.Store.Groups, storedir.Group.Meta),
			"flow-control-consumer": slices.ContainsFunc(s.Said, func(said rehearsal.Said) bool {
				return strings.Contains(said.Text, "consumer metafile") && strings.Contains(said.Text, "can not unmarshal")
			}),
		}
		for _, m := range defect.Find(defect.Seen{Version: s.Version, Facts: facts}) {
			if !slices.ContainsFunc(found, func(f *finding.Finding) bool { return f.Name == m.Name }) {
				f := finding.OfDefect(m, "nats-server "+s.Version)
				f.Status = results.Fail
				found = append(found, f)
			}
		}
	}
	return found
}
