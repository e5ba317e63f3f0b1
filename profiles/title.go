package profiles

import (
	"regexp"
	"strings"
)

// placeholder matches a parameter name in braces, such as {groups}.
var placeholder = regexp.MustCompile(`\{([a-z][a-z0-9-]*)\}`)

// countedNoun matches a placeholder and the plural noun that it counts, such as "{groups} Raft groups".
var countedNoun = regexp.MustCompile(placeholder.String() + `(?: [A-Z]\w*)? [a-z]{2,}[a-rt-z]s\b`)

// ExpandTitle expands the parameter names in a title: "{groups} Raft groups" becomes "2,000 Raft groups"
// or "1 Raft group". A name without a value is left unchanged.
func ExpandTitle(title string, value func(parameter string) (string, bool)) string {
	title = countedNoun.ReplaceAllStringFunc(title, func(phrase string) string {
		if count, _ := value(Placeholders(phrase)[0]); count == "1" {
			return strings.TrimSuffix(phrase, "s")
		}
		return phrase
	})
	return placeholder.ReplaceAllStringFunc(title, func(name string) string {
		if filled, ok := value(name[1 : len(name)-1]); ok {
			return filled
		}
		return name
	})
}

// Placeholders returns the parameter names in a title.
func Placeholders(title string) (names []string) {
	for _, found := range placeholder.FindAllStringSubmatch(title, -1) {
		names = append(names, found[1])
	}
	return names
}

// title rejects braces that are not placeholders.
func (v *validator) title(field, title string) {
	rest := placeholder.ReplaceAllString(title, "")
	v.require(!strings.ContainsAny(rest, "{}"), field, "braces must enclose a parameter name, such as {groups}")
}
