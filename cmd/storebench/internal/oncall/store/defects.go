package store

import (
	"cmp"
	"slices"
	"strings"

	"storebench/cmd/storebench/internal/oncall/finding"
	"storebench/internal/defect"
	"storebench/internal/rehearsal"
	"storebench/internal/storedir"
	"storebench/results"
)

// AddDefects adds the known defects that the store announces for its Version.
func (i *Inspection) AddDefects() {
	found := finding.Ahead(i.Version, i.Places(i.Version != ""))
	i.Findings, i.Status = append(i.Findings, found...), finding.Verdict(i.Status, found)
}

// wantsVersion says whether settings of the store set off a defect in some versions, and its own is not known.
func (i *Inspection) wantsVersion() bool {
	return i.Version == "" && len(finding.Ahead("", i.Places(true))) > 0
}

// Places are its streams and files with what sets off defects of nats-server: what a crash or an edit has left, and if wanted,
// settings. Healthy stores have those, so they count only where the version is known.
func (i *Inspection) Places(settings bool) (all []finding.Place) {
	type facts = finding.Facts
	s, alone := i.Store, !slices.ContainsFunc(i.Store.Groups, storedir.Group.Meta)
	add := func(name string, of facts) { all = append(all, finding.Place{Name: name, Facts: of}) }
	for _, stream := range s.Streams {
		name, c, l, plain := stream.Account+" > "+stream.Name, cmp.Or(stream.Config, &storedir.Config{}), stream.Log, stream.Cipher == storedir.Plain
		add(name, facts{
			"compressed":          c.Compression == "s2" || stream.Config == nil, // an encrypted one may be
			"one-replica":         c.Replicas == 1 || alone,
			"empty-last-block":    l.LastBlock > 1 && l.LastBlockBytes == 0, // a new stream's first one is empty, too
			"compressed-in-clear": settings && c.Compression == "s2" && plain,
			"first-seq":           settings && c.FirstSeq > 0 && (l.Holds() == nil || l.Holds().First <= c.FirstSeq),
		})
		for _, o := range stream.Consumers {
			if zeroed := plain && o.State == nil && o.StateBytes > 0 && s.Whole(); zeroed || o.Unsummed {
				add(name+" > "+o.Name, facts{"zeroed-consumer": zeroed, "unsummed-consumer": o.Unsummed, "single-server": c.Replicas <= 1})
			}
		}
	}
	for _, g := range s.Groups {
		if g.Meta() && g.Snapshot != nil {
			add(g.Name, facts{"damaged-meta-snapshot": !g.Snapshot.Intact})
		}
	}
	for _, f := range slices.Concat(s.Foreign.Items, s.Leftovers.Items, s.Unread.Items) {
		add(f.Path, facts{
			"unreadable-file":     strings.Contains(f.Why, "may not read"),
			"short-key":           f.Why == "too short" && strings.HasSuffix(f.Path, ".key"),
			"purge-interrupted":   strings.HasSuffix(f.Path, "/__msgs__"),
			"unfinished-snapshot": strings.Contains(f.Path, "/snapshots/") && strings.HasSuffix(f.Path, ".tmp"),
		})
	}
	return all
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
