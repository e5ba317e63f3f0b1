// Package store analyzes the contents of a JetStream store directory: whether files are damaged,
// lost or inaccessible, and how much I/O a restart, a sync or an election will need.
package store

import (
	"fmt"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/storedir"
	"storebench/internal/page"
	"storebench/results/measure"
)

// Facts is the input of [Analyze]. It round-trips through JSON.
type Facts struct {
	Store         *storedir.Store `json:"store"`
	ServerVersion string          `json:"server_version,omitempty"` // empty if unknown
}

// Analyze evaluates f, whose Store must not be nil. A store without any file counts as not examined.
func Analyze(f *Facts, now time.Time) diagnosis.Analysis {
	s, sum := f.Store, summarize(f.Store)
	a := diagnosis.Analysis{Source: diagnosis.Store, Overview: overview(f, sum), Details: details(s, sum)}
	for _, c := range checks {
		if finding, ok := c.run(f); ok {
			a.Findings = append(a.Findings, finding)
		}
	}
	if s.Files == 0 {
		return a
	}
	a.Checked = measure.Plural(s.Files, "file")
	if s.Deep != nil {
		a.Checked += fmt.Sprintf(", checksums of %s in %s", measure.Plural(s.Deep.Records, "record"), measure.Plural(s.Deep.Blocks, "block"))
	}
	if now.Sub(s.ReadAt) > time.Hour {
		a.Checked += ", as of " + page.Time(s.ReadAt)
	}
	if s.Deep == nil && sum.blocks > sum.keys {
		a.NotChecked = append(a.NotChecked, "message checksums (use --deep)")
	}
	if sum.keys > 0 {
		a.NotChecked = append(a.NotChecked, "damage or loss within encrypted streams")
	}
	return a
}
