package profiles

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// published are the hashes of the built-in profiles by name and version, those of earlier
// versions too: what somebody quotes as raft/1 has to stay what it was.
var published = map[string]string{
	"full/1":                  "0348fcea46ce7c70",
	"incident-catchup/1":      "d983b2cd97ba887a",
	"incident-slow-storage/1": "c8542af69afde5bc",
	"plan/1":                  "081932ea09fc000b",
	"quick/1":                 "93780be518f2edc0",
	"raft/1":                  "48e9163b309ab33a",
	"soak/1":                  "ba174921728e78d7",
}

// ID is what names a profile where somebody quotes a run: raft/1. A profile without a version
// is known by its name alone.
func (p Profile) ID() string {
	id := p.versioned()
	if p.Changed {
		id += " with changes"
	}
	return id
}

func (p Profile) versioned() string {
	if p.Version == 0 {
		return p.Name
	}
	return fmt.Sprintf("%s/%d", p.Name, p.Version)
}

// asks is a hash of what a profile asks as it is written: its workload, steps and limits, with
// the times and rounds that they have. Comments, texts, figures and any order are no part of it.
func (p Profile) asks() string {
	parts := []string{part(p.Workload), part([]any{p.MaxDuration, p.Planned, p.Soak, p.Rounds})}
	for _, s := range p.Steps {
		parts = append(parts, part(s))
	}
	for _, l := range p.Thresholds {
		parts = append(parts, string(l.Level)+" "+l.String()+string(l.When))
	}
	slices.Sort(parts)
	sum := sha256.Sum256([]byte(strings.Join(parts, "\n")))
	return hex.EncodeToString(sum[:8])
}

// part is a text that is equal for equal values.
func part(value any) string {
	text, err := json.Marshal(value)
	if err != nil { // an infinite rate, which Validate refuses
		return fmt.Sprint(value)
	}
	return string(text)
}

// identify gives a profile that was read its hash. One that names a published version and asks
// for something else is no longer that version.
func (p *Profile) identify() {
	p.Hash = p.asks()
	if known, is := published[p.versioned()]; is {
		p.Changed = known != p.Hash
	}
}
