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

// Tier gives the limits for sizes up to To. It sets either Operations, or Reads and Writes.
type Tier struct {
	Name       string       `yaml:"name"` // the vendor's tier, such as P10, if any
	To         measure.Size `yaml:"to"`
	Operations *Quantity    `yaml:"operations"`
	Reads      *Quantity    `yaml:"reads"`
	Writes     *Quantity    `yaml:"writes"`
	Bytes      Quantity     `yaml:"bytes"`
}

// Quantity is a limit in operations or bytes per second. Its burst credit is given as an amount
// (Credit) or as a duration (Lasts).
type Quantity struct {
	Formula `yaml:",inline"`
	Burst   Formula       `yaml:"burst"`
	Credit  Formula       `yaml:"credit"`
	Lasts   time.Duration `yaml:"lasts"`
}

// Formula is linear in the size and IOPS of a volume, and clamped to Min and Max. A Max of 0 is
// unlimited.
type Formula struct {
	Base         Number `yaml:"base"`
	PerGiB       Number `yaml:"per-gib"`
	PerTiB       Number `yaml:"per-tib"`
	PerOperation Number `yaml:"per-operation"` // per IOPS
	Min          Number `yaml:"least"`
	Max          Number `yaml:"most"`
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
	number, err := strconv.ParseFloat(digits, 64) // a Size would round 0.28MiB to whole bytes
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

// limits returns the limits for a size in bytes.
func (s Tier) limits(size float64) Limits {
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

func (s Formula) at(size, operations float64) float64 {
	sum := float64(s.Base) + float64(s.PerGiB)*size/(1<<30) + float64(s.PerTiB)*size/(1<<40) + float64(s.PerOperation)*operations
	if s.Max > 0 {
		sum = math.Min(sum, float64(s.Max))
	}
	return math.Max(sum, float64(s.Min))
}
