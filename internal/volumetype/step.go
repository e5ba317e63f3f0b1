package volumetype

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"storebench/results/measure"
)

// Step is how limits follow from the size, for sizes up to one. Reads and writes stand apart, or
// together as operations.
type Step struct {
	Name       string       `yaml:"name"` // the vendor's for this size, such as P10, or ""
	To         measure.Size `yaml:"to"`
	Operations *Quantity    `yaml:"operations"`
	Reads      *Quantity    `yaml:"reads"`
	Writes     *Quantity    `yaml:"writes"`
	Bytes      Quantity     `yaml:"bytes"`
}

// Quantity is a limit in operations or bytes a second, and what a credit adds: Credit operations or
// bytes, or as many as carry the burst for so long.
type Quantity struct {
	Sum    `yaml:",inline"`
	Burst  Sum           `yaml:"burst"`
	Credit Sum           `yaml:"credit"`
	Lasts  time.Duration `yaml:"lasts"`
}

// Sum is a sum of what each part of a volume brings, within bounds. A Most of 0 is no bound.
type Sum struct {
	Base         Number `yaml:"base"`
	PerGiB       Number `yaml:"per-gib"`
	PerTiB       Number `yaml:"per-tib"`
	PerOperation Number `yaml:"per-operation"` // for each operation a second
	Least        Number `yaml:"least"`
	Most         Number `yaml:"most"`
}

// Number is a plain number, or a number of bytes with a unit.
type Number float64

// UnmarshalYAML reads 0.75 as well as 128MiB.
func (n *Number) UnmarshalYAML(node *yaml.Node) error {
	if plain, err := strconv.ParseFloat(node.Value, 64); err == nil {
		*n = Number(plain)
		return nil
	}
	digits := strings.TrimRight(node.Value, "KMGTiB")
	number, err := strconv.ParseFloat(digits, 64) // a Size would be rounded to bytes, and a sum of 0.28 MiB not be exact
	var unit measure.Size
	if err == nil {
		err = unit.UnmarshalText([]byte("1" + node.Value[len(digits):]))
	}
	if err != nil {
		return fmt.Errorf("line %d: %w", node.Line, err)
	}
	*n = Number(number * float64(unit))
	return nil
}

// limits are those of a volume of that many bytes.
func (s Step) limits(size float64) Limits {
	reads, writes := s.Reads, s.Writes
	if s.Operations != nil {
		reads, writes = s.Operations, s.Operations
	}
	l := Limits{Name: s.Name, Reads: reads.rate(size, 0), Writes: writes.rate(size, 0)}
	l.Bytes = s.Bytes.rate(size, l.Writes.Sustained)
	return l
}

func (q Quantity) rate(size, operations float64) Rate {
	r := Rate{Sustained: q.at(size, operations)}
	if burst := q.Burst.at(size, operations); burst > r.Sustained {
		r.Burst = burst
		r.Credit = q.Credit.at(size, operations) + (burst-r.Sustained)*q.Lasts.Seconds()
	}
	return r
}

func (s Sum) at(size, operations float64) float64 {
	sum := float64(s.Base) + float64(s.PerGiB)*size/(1<<30) + float64(s.PerTiB)*size/(1<<40) + float64(s.PerOperation)*operations
	if s.Most > 0 {
		sum = math.Min(sum, float64(s.Most))
	}
	return math.Max(sum, float64(s.Least))
}
