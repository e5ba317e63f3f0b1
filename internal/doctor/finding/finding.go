// Package finding is what is found wrong with logs, a store, a machine or running servers: one
// shape for all, and one table of what is known about each, whoever finds it.
package finding

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// Finding is something that is wrong, or has to be known.
type Finding struct {
	Name   string         `json:"name"` // "slow-storage"; stable
	Status results.Status `json:"status"`
	// Storage says that the status of the whole answer counts it: it is the volume's doing, or
	// JetStream itself does not work or loses data.
	Storage   bool      `json:"storage"`
	What      string    `json:"what"`
	Told      string    `json:"told,omitempty"`      // who, how much and why, as the telling line has it, where What does not say it
	Certainty Certainty `json:"certainty,omitempty"` // empty of what was seen itself
	Since     time.Time `json:"since,omitzero"`
	Until     time.Time `json:"until,omitzero"`
	Nodes     []string  `json:"nodes,omitempty"`
	Cluster   string    `json:"cluster,omitempty"` // of the nodes, where servers of several were asked
	Order     []string  `json:"order,omitempty"`   // in which it came, for what comes in steps
	Where     []string  `json:"where,omitempty"`   // streams, groups or files, the worst first
	For       []string  `json:"for,omitempty"`
	Line      string    `json:"line,omitempty"`   // of a log: the one that tells it best, in the server's own words
	Before    string    `json:"before,omitempty"` // of a crash: the last warning before it
	Lasts     bool      `json:"lasts,omitempty"`  // it was still so when the log ended
	Symptom   bool      `json:"-"`                // as in About
	Leads     bool      `json:"leads,omitempty"`  // what else fails there follows from it
	Stop      string    `json:"-"`                // that the log ends with a stop which somebody asked for, in words
	Against   []string  `json:"against,omitempty"`
	Now       []string  `json:"now,omitempty"`   // what to do in the next five minutes
	After     []string  `json:"after,omitempty"` // what to change, or to look at, then
	// Reason is what breaks in NATS, Threshold from where on, Source who says so.
	Reason    string `json:"reason,omitempty"`
	Threshold string `json:"threshold,omitempty"`
	Source    string `json:"source,omitempty"`
}

// Certainty is how sure a finding is.
type Certainty string

// From a line that says it itself to a pattern that has other explanations.
const (
	Certain  Certainty = "certain"
	Likely   Certainty = "likely"
	Possible Certainty = "possible"
)

// About is what is known of a finding. In its sentences %s are the servers that have it.
type About struct {
	Name   string
	Status results.Status // unless more was seen
	// Elsewhere says that it is the doing of the network, the processors or clients.
	Elsewhere bool
	// Symptom says that a slow disk can be behind it all the same, so that it does not rule out storage.
	Symptom bool
	What    string // unless there is more to say

	Threshold, Reason, Source string

	Now, After []string
	Pod        []string // what to do now as well where the servers are pods
	// Stops says that what to do now stops a server, Restart why one is to be stopped besides.
	Stops   bool
	Restart string
}

// Threshold is a figure from where on something is a finding. Text has %s in its place.
type Threshold struct {
	Value float64
	Unit  measure.Unit
	Text  string
}

// Share is the unit of a part of a whole: 1 is all of it.
const Share measure.Unit = "share"

func (t Threshold) String() string {
	figure := measure.FormatValue(t.Value, t.Unit)
	if t.Unit == Share {
		figure = fmt.Sprintf("%.0f %%", 100*t.Value)
	}
	return strings.Replace(t.Text, "%s", figure, 1)
}

// table has every finding by its name.
var table = map[string]*About{}

// know puts a finding into the table.
func know(a About) *About {
	table[a.Name] = &a
	return &a
}

// plain puts one into the table with a single thing to do now, and what to do then.
func plain(name string, status results.Status, what, now string, after ...string) *About {
	return know(About{Name: name, Status: status, What: what, Now: []string{now}, After: after})
}

// change puts one of a store or a machine into the table, with what to change.
func change(name string, status results.Status, threshold, reason, source string, after ...string) *About {
	return know(About{Name: name, Status: status, Threshold: threshold, Reason: reason, Source: source, After: after})
}

// elsewhere marks one that is not the storage's doing.
func elsewhere(a *About) *About {
	a.Elsewhere = true
	return a
}

// Known is what is known of a finding; nothing of one with a name from elsewhere.
func Known(name string) About {
	if a := table[name]; a != nil {
		return *a
	}
	return About{}
}

// On is the finding on servers, by their names in words.
func (a *About) On(names string) *Finding {
	in := func(texts []string) (list []string) {
		for _, text := range texts {
			list = append(list, strings.ReplaceAll(text, "%s", names))
		}
		return list
	}
	return &Finding{
		Name: a.Name, Status: a.Status, Storage: !a.Elsewhere, Symptom: a.Symptom, What: strings.ReplaceAll(a.What, "%s", names),
		Now: in(a.Now), After: in(a.After), Threshold: a.Threshold, Reason: a.Reason, Source: a.Source,
	}
}

// Says is the finding with a sentence of its own.
func (a *About) Says(format string, args ...any) *Finding { return a.On("").Says(format, args...) }

// Says gives the finding a sentence of its own.
func (f *Finding) Says(format string, args ...any) *Finding {
	f.What = fmt.Sprintf(format, args...)
	return f
}

// In is the finding with where it is; nil where that is nowhere.
func (a *About) In(where []string, format string, args ...any) *Finding {
	if len(where) == 0 {
		return nil
	}
	f := a.Says(format, args...)
	f.Where = where
	return f
}

// AddFor adds what speaks for the finding, where it is so.
func (f *Finding) AddFor(is bool, format string, args ...any) {
	if is {
		f.For = append(f.For, fmt.Sprintf(format, args...))
	}
}

// AddAgainst adds what speaks against the finding, where it is so.
func (f *Finding) AddAgainst(is bool, format string, args ...any) {
	if is {
		f.Against = append(f.Against, fmt.Sprintf(format, args...))
	}
}

// Is says whether it is one of these.
func (f Finding) Is(list ...*About) bool { return slices.Contains(list, table[f.Name]) }
