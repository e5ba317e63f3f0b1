package defect

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// version is a release, {2, 12, 4}. A preview counts as the release that it is of.
type version [3]int

// parseVersion reads "v2.12.4" and "2.12.0-RC.3"; ok is false for what is no version.
func parseVersion(text string) (v version, ok bool) {
	text, _, _ = strings.Cut(strings.TrimPrefix(text, "v"), "-")
	parts := strings.Split(text, ".")
	if len(parts) != len(v) {
		return v, false
	}
	for i, part := range parts {
		n, err := strconv.Atoi(part)
		if err != nil || n < 0 {
			return v, false
		}
		v[i] = n
	}
	return v, true
}

func (v version) compare(o version) int { return slices.Compare(v[:], o[:]) }

// anyPatch is the x of "2.14.x": a range that ends so has the releases of that line that are yet to come.
const anyPatch = math.MaxInt

func (v version) String() string {
	if v[2] == anyPatch {
		return fmt.Sprintf("%d.%d.x", v[0], v[1])
	}
	return fmt.Sprintf("%d.%d.%d", v[0], v[1], v[2])
}

// Versions are closed ranges. The first version of one is zero where it is not known, the last one where there is
// no end yet.
type Versions [][2]version

// looked is the first version that was looked at: a range without a beginning that ends later begins there.
var looked = version{2, 10, 0}

func begins(r [2]version) version {
	if r[0] == (version{}) && r[1].compare(looked) >= 0 {
		return looked
	}
	return r[0]
}

// UnmarshalText reads "..2.10.29, 2.12.0..2.12.x, 2.14.0..".
func (list *Versions) UnmarshalText(text []byte) error {
	for part := range strings.SplitSeq(string(text), ", ") {
		first, last, ok := strings.Cut(part, "..")
		last = strings.Replace(last, ".x", "."+strconv.Itoa(anyPatch), 1)
		var r [2]version
		for i, end := range []string{first, last} {
			if end == "" {
				continue
			}
			v, valid := parseVersion(end)
			r[i], ok = v, ok && valid
		}
		if none := (version{}); !ok || r == [2]version{} || r[1] != none && r[0].compare(r[1]) > 0 {
			return fmt.Errorf("%q is no range of versions, such as 2.12.0..2.12.3", part)
		}
		*list = append(*list, r)
	}
	return nil
}

func (list Versions) has(v version) bool {
	return slices.ContainsFunc(list, func(r [2]version) bool {
		return begins(r).compare(v) <= 0 && (r[1] == version{} || v.compare(r[1]) <= 0)
	})
}

// hasUpTo says whether a version is among them that is not newer than this one.
func (list Versions) hasUpTo(v version) bool {
	return slices.ContainsFunc(list, func(r [2]version) bool { return begins(r).compare(v) <= 0 })
}

// String is the ranges in words: "up to 2.10.29, 2.12.0 to 2.12.3".
func (list Versions) String() string {
	var words []string
	for _, r := range list {
		switch none := (version{}); {
		case r[0] == none:
			words = append(words, "up to "+r[1].String())
		case r[1] == none:
			words = append(words, r[0].String()+" and later")
		case r[0] == r[1]:
			words = append(words, r[0].String())
		default:
			words = append(words, r[0].String()+" to "+r[1].String())
		}
	}
	return strings.Join(words, ", ")
}
