// Package volumetype holds the published IOPS, throughput and burst credits of cloud volume types, by
// size. The values and their sources are in types.yaml. It does not model latency, for which vendors
// publish at most a bound, or per-instance limits.
//
// An instance has limits of its own, for all of its volumes together. They are not looked at here.
package volumetype

import (
	"bytes"
	_ "embed"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"storebench/profiles"
	"storebench/results/measure"
)

// Type is a type of volume, such as gp3.
type Type struct {
	Name        string       `yaml:"name"`
	Title       string       `yaml:"title"`       // with its vendor
	Note        string       `yaml:"note"`        // a caveat, if any
	Provisioned bool         `yaml:"provisioned"` // the limits are the maximum that can be provisioned
	NoModel     string       `yaml:"no-model"`    // why it cannot be simulated, if so
	From        measure.Size `yaml:"from"`        // the minimum size
	Operation   measure.Size `yaml:"operation"`   // as Limits.OperationSize
	Sources     []Source     `yaml:"sources"`
	Tiers       []Tier       `yaml:"steps"`
}

// Source is a vendor's document.
type Source struct {
	URL   string `yaml:"url"`
	Dated string `yaml:"dated"` // year, month or day of publication, or else of retrieval
}

//go:embed types.yaml
var data []byte

// types ignores the parse error, because the table is embedded and TestTable parses it.
var types = sync.OnceValue(func() []Type {
	all, _ := parse(data)
	return all
})

func parse(data []byte) ([]Type, error) {
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	decoder.KnownFields(true)
	var all []Type
	if err := decoder.Decode(&all); err != nil {
		return nil, fmt.Errorf("read the types of volume: %w", err)
	}
	slices.SortFunc(all, func(a, b Type) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

// All returns every type of volume in the table, sorted by name.
func All() []Type { return slices.Clone(types()) }

func names() []string {
	var names []string
	for _, t := range types() {
		names = append(names, t.Name)
	}
	return names
}

// Find returns the named type, ignoring case. Its error suggests the closest name.
func Find(name string) (Type, error) {
	for _, t := range types() {
		if strings.EqualFold(t.Name, name) {
			return t, nil
		}
	}
	hint := ""
	if near := profiles.Nearest(name, names()); near != "" {
		hint = "did you mean " + near + "? "
	}
	return Type{}, fmt.Errorf("type of volume %q is not known; %sknown are %s", name, hint, strings.Join(names(), ", "))
}

// At returns the limits for a size in bytes, or an error if that size is not offered.
func (t Type) At(size int64) (Limits, error) {
	last := t.Tiers[len(t.Tiers)-1]
	if size < int64(t.From) || size > int64(last.To) {
		return Limits{}, fmt.Errorf("%s is sold from %v to %v, not with %v", t.Name, t.From, last.To, measure.Size(size))
	}
	at := slices.IndexFunc(t.Tiers, func(s Tier) bool { return size <= int64(s.To) })
	limits := t.Tiers[at].limits(float64(size))
	limits.OperationSize = int64(t.Operation)
	return limits, nil
}

// Smallest returns the smallest size in whole GiB that holds minBytes and meets need. If there is none,
// it returns 0 and the reason.
func (t Type) Smallest(need Need, minBytes int64) (size int64, reason string) {
	const gib = 1 << 30
	from, to := max(int64(t.From), minBytes+gib-1)/gib, int64(t.Tiers[len(t.Tiers)-1].To)/gib
	shortfallAt := func(n int64) string {
		limits, err := t.At(n * gib)
		if err != nil { // the store exceeds the maximum size
			return err.Error()
		}
		if all := limits.shortfalls(need); len(all) > 0 {
			return all[0].String()
		}
		return ""
	}
	n := from + int64(sort.Search(int(max(0, to-from)), func(i int) bool { return shortfallAt(from+int64(i)) == "" }))
	if reason = shortfallAt(n); reason != "" {
		return 0, reason
	}
	return n * gib, ""
}
