package engine

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/cmderr"
	"storebench/profiles"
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
	if !slices.ContainsFunc(o.Set, func(ov Override) bool { return ov.Probe == "" && ov.Parameter == publishersParameter }) {
		return nil
	}
	for _, step := range o.Profile.Steps {
		s, err := newStepSpec(step)
		if err != nil {
			return err
		}
		if !isSelected(o, step) || !s.hasParameter(publishersParameter) {
			continue
		}
		set, _, err := s.parameters(o)
		if err != nil {
			return err
		}
		for _, values := range (profiles.Step{Set: set}).Variants() {
			given := values[publishersParameter]
			planned, err := newStep(o, s, 1, values, nil)
			if err != nil {
				return cmderr.Usagef("step %s: %w", step.Name, err)
			}
			if n, err := strconv.Atoi(given); err == nil && planned.Writers > n {
				return cmderr.Usagef("--concurrency %d: %s needs at least %d, one writer per stream; lower --streams or select --probe fsync", n, step.Probe, planned.Writers)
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
