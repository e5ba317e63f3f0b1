package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"storebench/profiles"
	"storebench/results/measure"
)

// flag returns the command-line flag that sets d.
func (d dimension) flag() string {
	return "--" + cmp.Or(map[string]string{"store": "stored", "groups": "raft-groups"}[d.name], d.name)
}

// WorkloadFlags returns the command-line flags that set values, which are keyed by dimension.
func WorkloadFlags(values map[string]string) string {
	var words []string
	for _, d := range dimensions {
		if value, ok := values[d.name]; ok {
			words = append(words, d.flag(), value)
		}
	}
	return strings.Join(words, " ")
}

// Wish sets dimensions of the profile's workload, such as rate to 5000 and size to 2KiB, and
// returns a description of them. It scales the rate and throughput thresholds with the workload.
func Wish(p *profiles.Profile, values map[string]string) (words string, err error) {
	before := p.Workload
	wished, all := map[string]bool{}, []string(nil)
	for _, d := range dimensions {
		value, ok := values[d.name]
		if !ok {
			continue
		}
		x, err := d.read(value)
		if err != nil {
			return "", usagef("%s: %w", d.flag(), err)
		}
		d.ask(&p.Workload, x)
		wished[d.name], all = true, append(all, d.name+" "+measure.Readable(value))
	}
	switch w := p.Workload; {
	case w.Streams > mostStreams && w.Replicated():
		return "", usagef("--streams %d: expected 1 to %d; for the Raft load of more, use --streams %[2]d --raft-groups %d", w.Streams, mostStreams, w.RaftGroups())
	case w.Streams > mostStreams:
		return "", usagef("--streams %d: expected 1 to %d", w.Streams, mostStreams)
	case wished["groups"] && w.Replicated() && w.Groups < w.Streams:
		return "", usagef("--raft-groups %d: expected at least %d, one per replicated stream", w.Groups, w.Streams)
	case wished["publishers"] && w.Publishers < w.Streams:
		return "", usagef("--publishers %d: expected at least %d, one per stream", w.Publishers, w.Streams)
	case wished["store"] && w.Stored < w.MessageSize:
		return "", usagef("--stored %v: expected at least the message size, %v", w.Stored, w.MessageSize)
	}
	if wished["store"] {
		p.Planned, p.Budget = p.Planned+profiles.Duration(storeTime), p.Budget+profiles.Duration(2*storeTime)
	}
	scale(p.Limits, measure.PerSecond, p.Workload.Rate/before.Rate)
	scale(p.Limits, measure.BytesPerSecond, p.Workload.Written()/before.Written())
	if err := reached(p, wished); err != nil {
		return "", fmt.Errorf("%s: %w", WorkloadFlags(values), err)
	}
	return strings.Join(all, ", "), nil
}

// read parses a value of d: a size in bytes, or a number.
func (d dimension) read(text string) (float64, error) {
	if d.unit == measure.Bytes {
		var size measure.Size
		err := size.UnmarshalText([]byte(text))
		return float64(size), err
	}
	return strconv.ParseFloat(text, 64)
}

// mostStreams is that of the probes' parameter streams.
const mostStreams = 64

// scale changes the limits that ask for at least so much in a unit, to three digits.
func scale(limits []profiles.Limit, unit measure.Unit, times float64) {
	for i := range limits {
		l := &limits[i]
		if l.Unit == unit && strings.HasPrefix(string(l.Op), ">") {
			l.Bound, _ = strconv.ParseFloat(strconv.FormatFloat(l.Bound*times, 'g', 3, 64), 64) // of a number's own text
			l.Text = l.String()
		}
	}
}

// reached refuses a wish that no step of the profile would test.
func reached(p *profiles.Profile, wished map[string]bool) error {
	plan, err := newPlan(Options{Profile: p, CPUs: 1})
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(wished)) {
		if err := plan.tests(p, name); err != nil {
			return err
		}
	}
	return nil
}

// tests is an error where no step of a profile does something else with another value of a dimension. Some
// say how many Raft groups there are, also beside a number of them.
func (p *plan) tests(profile *profiles.Profile, name string) error {
	d, err := dimensionOf(name, Wants())
	if err != nil || slices.Contains([]string{"streams", "consumers", "replicas"}, name) {
		return err
	}
	if len(p.about(d.of(profile.Workload), profile.Limits)) == 0 {
		return untested(profile, d)
	}
	return nil
}

// untested is the error of a dimension that no limit of a profile depends on.
func untested(p *profiles.Profile, d dimension) error {
	return usagef("no fail threshold of profile %s depends on %s: leave it out, or name another --profile, such as raft", p.Name, d.name)
}
