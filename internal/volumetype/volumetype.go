// Package volumetype knows what vendors publish of the types of volume that they sell: operations
// and bytes a second by size, and what a burst credit adds. Latency is not in it: vendors publish
// no more than a bound. The figures stand in types.yaml, each with its source.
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
	Note        string       `yaml:"note"`        // a sentence on what the limits do not say, or ""
	Provisioned bool         `yaml:"provisioned"` // the limits are the most that can be bought; a volume has what was bought
	NoModel     string       `yaml:"no-model"`    // why a simulated disk cannot stand for it, or ""
	From        measure.Size `yaml:"from"`        // the smallest that is sold
	Operation   measure.Size `yaml:"operation"`   // as Limits.OperationSize
	Sources     []Source     `yaml:"sources"`
	Steps       []Step       `yaml:"steps"`
}

// Source is where figures were read.
type Source struct {
	URL   string `yaml:"url"`
	Dated string `yaml:"dated"` // a year, month or day, such as 2026-09-15: the text's, else that of the look at it
}

//go:embed types.yaml
var data []byte

// types is the table. It is a constant that a test parses as well, so its error is not looked at here.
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

// Names returns the names of All.
func Names() []string {
	var names []string
	for _, t := range types() {
		names = append(names, t.Name)
	}
	return names
}

// Find returns the type of a name such as gp3. Upper and lower case are the same. The error of an
// unknown one names the nearest and all others.
func Find(name string) (Type, error) {
	for _, t := range types() {
		if strings.EqualFold(t.Name, name) {
			return t, nil
		}
	}
	hint := ""
	if near := profiles.Nearest(name, Names()); near != "" {
		hint = "did you mean " + near + "? "
	}
	return Type{}, fmt.Errorf("type of volume %q is not known; %sknown are %s", name, hint, strings.Join(Names(), ", "))
}

// At returns the limits that are published for a volume of a size in bytes; an error where it is
// not sold in that size.
func (t Type) At(size int64) (Limits, error) {
	last := t.Steps[len(t.Steps)-1]
	if size < int64(t.From) || size > int64(last.To) {
		return Limits{}, fmt.Errorf("%s is sold from %v to %v, not with %v", t.Name, t.From, last.To, measure.Size(size))
	}
	at := slices.IndexFunc(t.Steps, func(s Step) bool { return size <= int64(s.To) })
	limits := t.Steps[at].limits(float64(size))
	limits.OperationSize = int64(t.Operation)
	return limits, nil
}

// Smallest returns the smallest size, in whole GiB and of at least so many bytes, whose published limits are
// enough for a need. Where none is, it returns 0 and why.
func (t Type) Smallest(need Need, least int64) (size int64, short string) {
	const gib = 1 << 30
	from, to := max(int64(t.From), least+gib-1)/gib, int64(t.Steps[len(t.Steps)-1].To)/gib
	shortAt := func(n int64) string {
		limits, err := t.At(n * gib)
		if err != nil { // the store is larger than what is sold
			return err.Error()
		}
		if all := limits.Carries(need); len(all) > 0 {
			return all[0].String()
		}
		return ""
	}
	n := from + int64(sort.Search(int(max(0, to-from)), func(i int) bool { return shortAt(from+int64(i)) == "" }))
	if short = shortAt(n); short != "" {
		return 0, short
	}
	return n * gib, ""
}
