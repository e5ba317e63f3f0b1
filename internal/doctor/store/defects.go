package store

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/defect"
	"storebench/internal/nats/rehearsal"
	"storebench/internal/nats/storedir"
	"storebench/results"
)

// Server is the nats-server of a store. What is not known of it is zero.
type Server struct {
	Version string    `json:"version,omitempty"`
	Started time.Time `json:"started,omitzero"`
}

// AddDefects adds the known defects that the store announces for its Server: behind what is damaged, before what only costs.
func (i *Inspection) AddDefects() {
	found := i.Defects(i.Server)
	at := slices.IndexFunc(i.Findings, (*finding.Finding).OnlyCosts)
	if at < 0 {
		at = len(i.Findings)
	}
	i.Findings, i.Status = slices.Insert(i.Findings, at, found...), finding.Verdict(i.Status, found)
}

// Defects are the known ones that the store announces for a server. What healthy stores have too, such as a setting, counts
// only where the version is known.
func (i *Inspection) Defects(of Server) []*finding.Finding {
	return finding.Ahead(of.Version, i.places(of.Started, of.Version != ""))
}

// wantsVersion says whether some versions lose data with this store, and its own is not known.
func (i *Inspection) wantsVersion() bool {
	return i.Server.Version == "" && finding.Ahead("", i.places(i.Server.Started, true)) != nil
}

// places have the facts that a crash or an edit leaves, and with usual also those of healthy stores.
func (i *Inspection) places(started time.Time, usual bool) []finding.Place {
	s, all := i.Store, slices.Clone(i.Files)
	add := func(name string, of finding.Facts) { all = append(all, finding.Place{Name: name, Facts: of}) }
	for _, stream := range s.Streams {
		name, c, l := stream.Account+" > "+stream.Name, cmp.Or(stream.Config, &storedir.Config{}), stream.Log
		plain, alone := stream.Cipher == storedir.Plain, len(s.Groups) == 0
		meetsStart := started.IsZero() || stream.Configured.Before(started) // the next one, or it has met the last
		add(name, finding.Facts{
			"encrypted":           !plain,
			"compressed":          c.Compression == "s2" || stream.Config == nil, // an encrypted one may be
			"one-replica":         c.Replicas == 1 || alone,
			"empty-last-block":    l.EmptyLast,
			"stale-index":         usual && meetsStart && (l.State == nil || !l.State.Intact),
			"compressed-in-clear": usual && c.Compression == "s2" && plain && !c.DenyDelete,
			"first-seq":           usual && c.FirstSeq > 0 && (l.Holds() == nil || l.Holds().First <= c.FirstSeq),
		})
		for _, o := range stream.Consumers {
			if zeroed := plain && o.State == nil && o.StateBytes > 0 && s.Whole(); zeroed || o.Unsummed {
				add(name+" > "+o.Name, finding.Facts{"zeroed-consumer": zeroed, "unsummed-consumer": o.Unsummed, "single-server": alone})
			}
		}
	}
	for _, g := range s.Groups {
		if g.Meta() && g.Snapshot != nil {
			add(g.Name, finding.Facts{"damaged-meta-snapshot": !g.Snapshot.Intact})
		}
	}
	return all
}

// factsOfFiles are found in "PATH: what is wrong with it".
var factsOfFiles = map[defect.Fact]*regexp.Regexp{
	"unreadable-file":     regexp.MustCompile(` may not read`),
	"short-key":           regexp.MustCompile(`\.key: too short$`),
	"purge-interrupted":   regexp.MustCompile(`/__msgs__: a purge`),
	"staged-meta":         regexp.MustCompile(`/streams/[^/]+/meta\.inf\.new: a change`),
	"unfinished-snapshot": regexp.MustCompile(`/snapshots/[^/]+\.tmp: a write`),
}

func suspectFiles(s *storedir.Store) (all []finding.Place) {
	for _, f := range slices.Concat(s.Foreign.Items, s.Leftovers.Items, s.Unread.Items) {
		for fact, pattern := range factsOfFiles {
			if pattern.MatchString(f.Path + ": " + f.Why) {
				all = append(all, finding.Place{Name: f.Path, Facts: finding.Facts{fact: true}})
			}
		}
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
