package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/cmderr"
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

// ApplyWorkload sets dimensions of the profile's workload, such as rate to 5000 and size to 2KiB, and
// returns a description of them. It scales the rate and throughput thresholds with the workload.
func ApplyWorkload(p *profiles.Profile, values map[string]string) (text string, err error) {
	before := p.Workload
	given, all := map[string]bool{}, []string(nil)
	for _, d := range dimensions {
		value, ok := values[d.name]
		if !ok {
			continue
		}
		x, err := d.parse(value)
		if err != nil {
			return "", cmderr.Usagef("%s: %w", d.flag(), err)
		}
		d.set(&p.Workload, x)
		given[d.name], all = true, append(all, d.name+" "+measure.FormatParameter(value))
	}
	switch w := p.Workload; {
	case w.Streams > maxStreams && w.Replicated():
		return "", cmderr.Usagef("--streams %d: expected 1 to %d; for the Raft load of more, use --streams %[2]d --raft-groups %d", w.Streams, maxStreams, w.RaftGroups())
	case w.Streams > maxStreams:
		return "", cmderr.Usagef("--streams %d: expected 1 to %d", w.Streams, maxStreams)
	case given["groups"] && w.Replicated() && w.Groups < w.Streams:
		return "", cmderr.Usagef("--raft-groups %d: expected at least %d, one per replicated stream", w.Groups, w.Streams)
	case given["publishers"] && w.Publishers < w.Streams:
		return "", cmderr.Usagef("--publishers %d: expected at least %d, one per stream", w.Publishers, w.Streams)
	case given["store"] && w.Stored < w.MessageSize:
		return "", cmderr.Usagef("--stored %v: expected at least the message size, %v", w.Stored, w.MessageSize)
	}
	if given["store"] {
		p.Planned, p.MaxDuration = p.Planned+profiles.Duration(storeTime), p.MaxDuration+profiles.Duration(2*storeTime)
	}
	scaleThresholds(p.Thresholds, measure.PerSecond, p.Workload.Rate/before.Rate)
	scaleThresholds(p.Thresholds, measure.BytesPerSecond, p.Workload.WriteThroughput()/before.WriteThroughput())
	if err := requireAllTested(p, given); err != nil {
		return "", fmt.Errorf("%s: %w", WorkloadFlags(values), err)
	}
	return strings.Join(all, ", "), nil
}

// parse parses a value of d: a size in bytes, or a number.
func (d dimension) parse(text string) (float64, error) {
	if d.unit == measure.Bytes {
		var size measure.Size
		err := size.UnmarshalText([]byte(text))
		return float64(size), err
	}
	return strconv.ParseFloat(text, 64)
}

// maxStreams is the maximum of the probe parameter "streams".
const maxStreams = 64

// scaleThresholds multiplies the lower bounds in the given unit, and rounds them to three digits.
func scaleThresholds(thresholds []profiles.Threshold, unit measure.Unit, times float64) {
	for i := range thresholds {
		l := &thresholds[i]
		if l.Unit == unit && strings.HasPrefix(string(l.Op), ">") {
			l.Bound, _ = strconv.ParseFloat(strconv.FormatFloat(l.Bound*times, 'g', 3, 64), 64) // cannot fail
			l.Text = l.String()
		}
	}
}

// requireAllTested calls requireTested for each given dimension.
func requireAllTested(p *profiles.Profile, given map[string]bool) error {
	plan, err := newPlan(Options{Profile: p, CPUs: 1})
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if err := plan.requireTested(p, name); err != nil {
			return err
		}
	}
	return nil
}

// requireTested returns an error if no step depends on the named dimension. Streams, consumers
// and replicas always count, because they determine the number of Raft groups.
func (p *plan) requireTested(profile *profiles.Profile, name string) error {
	d, err := lookupDimension(name, namesOf(dimensions))
	if err != nil || slices.Contains([]string{"streams", "consumers", "replicas"}, name) {
		return err
	}
	if len(affectedSteps(p.steps, d.result(profile.Workload), profile.Thresholds)) == 0 {
		return untestedError(profile, d)
	}
	return nil
}

// untestedError returns the error for a dimension that no fail threshold depends on.
func untestedError(p *profiles.Profile, d dimension) error {
	return cmderr.Usagef("no fail threshold of profile %s depends on %s: leave it out, or name another --profile, such as raft", p.Name, d.name)
}
