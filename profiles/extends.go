package profiles

import (
	"fmt"
	"slices"
)

// base returns the built-in profile that a file extends, without its identity and with its thresholds
// marked as inherited. It is empty if name is.
func base(name string) (*Profile, *FieldError) {
	if name == "" {
		return &Profile{}, nil
	}
	source, err := readEmbedded(name)
	if err != nil {
		return nil, &FieldError{"extends", fmt.Sprintf("%q is not a built-in profile (%s)", name, profileHint(name))}
	}
	p, err := source.Parse()
	if err != nil {
		return nil, &FieldError{"extends", err.Error()}
	}
	p.Name, p.Version, p.Description = "", 0, ""
	for i := range p.Thresholds {
		p.Thresholds[i].Inherited = true
	}
	return p, nil
}

// mergeThresholds returns the inherited thresholds with each of own in place of the one with the
// same ID, level and condition, or else at the end.
func mergeThresholds(inherited, own []Threshold) []Threshold {
	all := slices.Clone(inherited)
	for _, t := range own {
		if i := slices.IndexFunc(inherited, t.replaces); i >= 0 {
			all[i] = t
		} else {
			all = append(all, t)
		}
	}
	return all
}

// replaces reports whether t and other differ only in their bound and rationale.
func (t Threshold) replaces(other Threshold) bool {
	return t.ID() == other.ID() && t.Level == other.Level && t.When == other.When
}
