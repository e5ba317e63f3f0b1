package profiles

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// published are the hashes of the versions of the built-in profiles. A released one must not change.
var published = map[string]string{
	"full/3":                  "1e2a9ae4c3f00231",
	"incident-catchup/3":      "ea188244e15be275",
	"incident-slow-storage/3": "d176c9a952c5444c",
	"quick/3":                 "61328c2e587c5a8d",
	"raft/3":                  "9adaf610cfd5143e",
	"soak/3":                  "a3ec45461847c331",
}

// ID returns the name and version, such as raft/1, and notes any changes.
func (p Profile) ID() string {
	id := p.versioned()
	if p.Changed {
		id += " with changes"
	}
	return id
}

// versioned returns name/version, or only the name if the profile is unversioned.
func (p Profile) versioned() string {
	if p.Version == 0 {
		return p.Name
	}
	return fmt.Sprintf("%s/%d", p.Name, p.Version)
}

// contentHash hashes the workload, durations, steps and thresholds. It ignores descriptions
// and order.
func (p Profile) contentHash() string {
	parts := []string{canonical(p.Workload), canonical([]any{p.MaxDuration, p.Planned, p.Soak, p.Rounds})}
	for _, s := range p.Steps {
		parts = append(parts, canonical(s))
	}
	for _, t := range p.Thresholds {
		parts = append(parts, string(t.Level)+" "+t.String()+string(t.When))
	}
	slices.Sort(parts)
	sum := sha256.Sum256([]byte(strings.Join(parts, "\n")))
	return hex.EncodeToString(sum[:8])
}

// canonical returns a text that is equal for equal values.
func canonical(value any) string {
	text, err := json.Marshal(value)
	if err != nil { // an infinite rate, which Validate refuses
		return fmt.Sprint(value)
	}
	return string(text)
}

// identify sets Hash, and Changed if the content differs from the published version.
func (p *Profile) identify() {
	p.Hash = p.contentHash()
	if known, ok := published[p.versioned()]; ok {
		p.Changed = known != p.Hash
	}
}
