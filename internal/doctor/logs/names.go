package logs

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/doctor/finding"
	"storebench/internal/page"
)

// ofFile finds the account, the stream and the consumer in the path of a file.
var ofFile = regexp.MustCompile(`([^/\\]+)[/\\]streams[/\\]([^/\\]+)(?:[/\\]obs[/\\]([^/\\]+))?`)

// groups says of Raft groups and files whose they are, as their names tell.
func groups(names []string) (list []string) {
	for _, name := range names {
		if m := ofFile.FindStringSubmatch(name); m != nil {
			name = m[1] + " > " + m[2] + page.If(m[3] != "", " > %s", m[3])
		} else if ofGroup.MatchString(name) {
			name = map[byte]string{'S': "a stream's group ", 'C': "a consumer's group "}[name[0]] + name
		} else if name == "_meta_" {
			name = "the meta group (_meta_)"
		}
		if !slices.Contains(list, name) && !slices.ContainsFunc(names, func(full string) bool { return strings.Count(full, " > ") == 1 && strings.HasSuffix(full, " > "+name) }) {
			list = append(list, name) // once, though lines name it with and without its account, or by several files
		}
	}
	return list
}

// few names the first streams, consumers or groups of a list, and counts the others.
func few(names []string) string {
	const most = 2
	names = groups(names)
	if more := len(names) - most; more > 1 {
		names = append(names[:most:most], strconv.Itoa(more)+" more")
	}
	return page.Names(names)
}

// few is the same with what the other lines of that time tell.
func (in *incident) few(names []string) string { return few(names) + in.probably(names) }

// all names every one of them.
func (in *incident) all(names []string) string { return page.Names(groups(names)) + in.probably(names) }

// naming adds to a finding what it is about, as far as the lines name it.
func (in *incident) naming(f *finding.Finding, names []string) *finding.Finding {
	f.What += page.If(len(names) > 0, ": %s", in.all(names))
	return f
}

// probably says whose a single Raft group is, where the lines name only one stream, or consumer, besides it.
func (in *incident) probably(names []string) string {
	if len(names) != 1 || !ofGroup.MatchString(names[0]) {
		return ""
	}
	var all []string
	for _, v := range in.servers {
		for _, t := range v.signs {
			all = append(all, t.subjects...)
		}
	}
	depth := map[byte]int{'S': 1, 'C': 2}[names[0][0]]
	all = unique(chosen(all, func(s string) bool { return strings.Count(s, " > ") == depth }))
	return page.If(len(all) == 1, " (probably %s)", page.Names(all))
}

// ofGroup finds the names of Raft groups.
var ofGroup = regexp.MustCompile(`^[SC]-R\d+[FM]-\w{8}$`)

// onDisk says whether a Raft group has its log on the disk, as its name tells.
func onDisk(group string) bool { return !ofMemory.MatchString(group) }

var ofMemory = regexp.MustCompile(`^[SC]-R\d+M-`)

// whose names what a sign is about, as far as its lines tell.
func (in *incident) whose(s sign) string {
	names := in.sum(s).subjects
	return page.If(names != nil, ": %s", in.few(names))
}
