package engine

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"storebench/internal/cmderr"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
)

// isSelected reports whether --probe and --skip include s.
func isSelected(o Options, s profiles.Step) bool {
	return (len(o.Only) == 0 || matchesAny(o.Only, s)) && !matchesAny(o.Skip, s)
}

func matchesAny(globs []string, s profiles.Step) bool {
	return slices.ContainsFunc(globs, func(glob string) bool { return matches(glob, s) })
}

// matches reports whether glob matches the name of s or of its probe.
func matches(glob string, s profiles.Step) bool {
	for _, name := range []string{s.Name, s.Probe} {
		if ok, _ := path.Match(glob, name); ok {
			return true
		}
	}
	return false
}

// checkGlobs rejects a glob that matches no step.
func checkGlobs(o Options) error {
	var names []string
	for _, s := range o.Profile.Steps {
		names = append(names, s.Name)
	}
	for i, glob := range slices.Concat(o.Only, o.Skip) {
		flag := "--probe"
		if i >= len(o.Only) {
			flag = "--skip"
		}
		if _, err := path.Match(glob, ""); err != nil {
			return cmderr.Usagef("%s %q: expected a probe, a step or a glob, such as fsync*: %w", flag, glob, err)
		}
		if !slices.ContainsFunc(o.Profile.Steps, func(s profiles.Step) bool { return matches(glob, s) }) {
			return cmderr.Usagef("%s %q: no step of profile %s matches%s; expected one of %s", flag, glob, o.Profile.Name, didYouMean(glob, names), strings.Join(names, ", "))
		}
	}
	return nil
}

// checkConcurrency rejects a --concurrency that a selected step would raise in order to have
// a writer for each stream.
func checkConcurrency(o Options) error {
	isFlag := func(ov Override) bool { return ov.Probe == "" && ov.Parameter == results.ConcurrencyAxis }
	if !slices.ContainsFunc(o.Set, isFlag) {
		return nil
	}
	for _, step := range o.Profile.Steps {
		if !isSelected(o, step) {
			continue
		}
		s, err := newStepSpec(step)
		if err != nil {
			return err
		}
		all, err := s.parse(o, s.settings(o, o.Set))
		if err != nil {
			return fmt.Errorf("step %s: %w", step.Name, err)
		}
		for _, probe := range all {
			given := probes.TraitsOf(probe).Writers
			probes.Adjust(probe)
			if needed := probes.TraitsOf(probe).Writers; needed > given {
				return cmderr.Usagef("--concurrency %d: %s needs at least %d, one writer per stream; lower --streams or select --probe fsync", given, step.Probe, needed)
			}
		}
	}
	return nil
}

// didYouMean returns an error suffix that suggests the known name closest to word, or "".
func didYouMean(word string, known []string) string {
	if near := profiles.Nearest(word, known); near != "" {
		return fmt.Sprintf(" (did you mean %q?)", near)
	}
	return ""
}
