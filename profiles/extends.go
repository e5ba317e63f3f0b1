package profiles

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// A profile that extends another is merged into it as a YAML tree, where a key that is absent
// differs from one that is zero.

// removals are patterns for the inherited entries that a profile drops.
type removals struct {
	Steps      []string `yaml:"steps"`
	Thresholds []string `yaml:"thresholds"`
	KeyMetrics []string `yaml:"key-metrics"`
}

// notInherited are the keys that identify a profile or only apply to its own file.
var notInherited = []string{"name", "version", "description", "extends", "remove"}

// resolve decodes a profile and merges it into the one it extends, which read returns by name.
// chain lists the profiles that are being resolved, to detect a cycle.
func resolve(s Source, read func(name string) (Source, error), chain []string) (*profileFile, *yaml.Node, error) {
	f, root, err := decode(s.File, s.Text)
	if err != nil {
		return nil, nil, err
	}
	fail := func(field, format string, args ...any) (*profileFile, *yaml.Node, error) {
		return nil, nil, locate(s.File, root, []*FieldError{{field, fmt.Sprintf(format, args...)}})
	}
	switch {
	case f.Extends == "" && child(root, "remove") != nil:
		return fail("remove", "requires extends")
	case f.Extends == "":
		return f, root, nil
	}
	chain = append(chain, f.Extends)
	if slices.Index(chain, f.Extends) < len(chain)-1 {
		return fail("extends", "profiles extend each other in a cycle: %s", strings.Join(chain, ", "))
	}
	source, err := read(f.Extends)
	if err != nil {
		return fail("extends", "%q is not a built-in profile (%s)", f.Extends, profileHint(f.Extends))
	}
	_, merged, err := resolve(source, read, chain)
	if err != nil {
		return nil, nil, err
	}
	setLine(merged, root.Line)
	for _, key := range notInherited {
		deleteKey(merged, key)
	}
	for _, list := range []struct {
		key      string
		patterns []string
	}{{"steps", f.Remove.Steps}, {"thresholds", f.Remove.Thresholds}, {"key-metrics", f.Remove.KeyMetrics}} {
		for i, pattern := range list.patterns {
			if !removeEntries(child(merged, list.key), pattern) {
				return fail(fmt.Sprintf("remove.%s[%d]", list.key, i), "%q matches none of the %s of %s", pattern, list.key, f.Extends)
			}
		}
	}
	merged = merge(merged, root)
	f = &profileFile{}
	if err := merged.Decode(f); err != nil {
		return nil, nil, yamlError(s.File, err)
	}
	return f, merged, nil
}

// merge returns base with the values of override. Mappings are merged by key, where null
// deletes the key, and lists by entry ID. It modifies base.
func merge(base, override *yaml.Node) *yaml.Node {
	if override.Kind == yaml.AliasNode {
		override = override.Alias
	}
	switch {
	case base == nil || base.Kind != override.Kind || base.Kind == yaml.ScalarNode:
		return override
	case base.Kind == yaml.SequenceNode:
		mergeEntries(base, override)
	default:
		for pair := range slices.Chunk(override.Content, 2) {
			key, value := pair[0], pair[1]
			inherited := child(base, key.Value)
			deleteKey(base, key.Value)
			if value.ShortTag() != "!!null" {
				base.Content = append(base.Content, key, merge(inherited, value))
			}
		}
	}
	base.Line = override.Line
	return base
}

// mergeEntries merges the entries of override into the inherited ones with the same ID and adds
// the others. The entries keep the order of override: one that is new or out of order goes
// directly after its predecessor there, or last if it has none.
func mergeEntries(base, override *yaml.Node) {
	unmerged := slices.Clone(base.Content) // a repeated entry stays separate, for validation to reject
	previous := -1
	for _, entry := range override.Content {
		id := entryID(entry)
		if i := slices.IndexFunc(unmerged, func(n *yaml.Node) bool { return entryID(n) == id }); i >= 0 {
			at := slices.Index(base.Content, unmerged[i])
			entry = merge(unmerged[i], entry)
			unmerged = slices.Delete(unmerged, i, i+1)
			base.Content = slices.Delete(base.Content, at, at+1)
			previous = max(previous, at)
		} else if previous < 0 {
			previous = len(base.Content)
		} else {
			previous++
		}
		base.Content = slices.Insert(base.Content, previous, entry)
	}
}

// entryID identifies a step by its name, a key metric by its text, and a threshold by its text
// without the bound and by its level, as in "fsync.throughput value warn". A condition is
// appended after a space.
func entryID(entry *yaml.Node) string {
	var parts []string
	for _, key := range []string{"name", "metric", "threshold", "level", "when"} {
		n := child(entry, key)
		if n == nil {
			continue
		}
		text := n.Value
		if threshold, err := ParseThreshold(text); key == "threshold" && err == nil {
			text = threshold.selection()
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, " ")
}

// removeEntries removes the entries of a list whose ID, or the leading words of it, match
// pattern. It reports whether there were any.
func removeEntries(list *yaml.Node, pattern string) bool {
	if list == nil {
		return false
	}
	before := len(list.Content)
	list.Content = slices.DeleteFunc(list.Content, func(entry *yaml.Node) bool {
		matched, _ := path.Match(pattern+" *", entryID(entry)+" ") // a malformed pattern matches nothing
		return matched
	})
	return len(list.Content) < before
}

// deleteKey removes a key and its value from a YAML mapping, if present.
func deleteKey(mapping *yaml.Node, key string) {
	for i := 0; i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			mapping.Content = slices.Delete(mapping.Content, i, i+2)
			return
		}
	}
}

// setLine moves a tree to one line, so that errors about inherited values name no line of
// another file.
func setLine(n *yaml.Node, line int) {
	n.Line = line
	for _, inner := range n.Content {
		setLine(inner, line)
	}
}
