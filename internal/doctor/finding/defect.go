package finding

import (
	"slices"
	"strings"

	"storebench/internal/nats/defect"
	"storebench/internal/page"
	"storebench/results"
)

// ahead is what sets a defect off.
var ahead = map[string]string{
	"start": "the next start", "stop": "the next stop", "kill": "a kill or a power loss", "change": "a change of settings",
	"upgrade": "an upgrade or a start", "request": "a request", "run": "normal work",
}

// OfDefect is a known defect of nats-server on a node.
func OfDefect(m defect.Match, node string) *Finding {
	f := &Finding{
		Name: m.Name, What: m.What, Certainty: Certain, Status: results.Warn, Storage: m.Loses != "" || m.Stops,
		Since: m.Event.At, Until: m.Event.At, Nodes: []string{node}, Now: []string{m.Now}, After: []string{upgradeTo(m.Defect)},
	}
	switch {
	case m.Ahead:
		f.What, f.Now = ahead[m.When]+" may set off a defect of nats-server: "+strings.ToLower(f.What[:1])+f.What[1:], []string{m.Before}
	case f.Storage:
		f.What += page.If(m.Loses != "", " (lost: %s)", m.Loses)
		if m.Certain() {
			f.Status = results.Fail
		}
	}
	if !m.Certain() {
		f.Certainty = Possible
		f.Against = m.Ask
	}
	return f
}

// Place is a stream, a consumer or a file, with the facts of it that may announce a defect.
type Place struct {
	Name  string `json:"name"`
	Facts Facts  `json:"facts"`
}

// Facts are those of internal/nats/defect/defects.yaml. One that is left out is not known.
type Facts = map[defect.Fact]bool

// mostPlaces bounds those that a finding names.
const mostPlaces = 10

// Ahead are the known defects that places announce for a version, each once, the gravest first. Where the version is empty, the first step asks for it.
func Ahead(version string, places []Place) (found []*Finding) {
	for _, p := range places {
		for _, m := range defect.Find(defect.Seen{Version: version, Facts: p.Facts}) {
			i := slices.IndexFunc(found, func(f *Finding) bool { return f.Name == m.Name })
			if i < 0 {
				f := OfDefect(m, "")
				f.Nodes, f.Against, f.Certainty, f.Told = nil, nil, "", p.Name // the sentence says "may"
				f.For = []string{"versions with this defect: " + m.Affected.String() + page.If(version != "", "; this is %s", version)}
				if m.Version == "" {
					f.Now = slices.Insert(f.Now, 0, "which version is it (affected: "+m.Affected.String()+")? `nats-server --version`")
				}
				i, found = len(found), append(found, f)
			}
			if f := found[i]; len(f.Where) < mostPlaces && !slices.Contains(f.Where, p.Name) {
				f.Where = append(f.Where, p.Name)
			}
		}
	}
	row := func(f *Finding) int {
		return slices.IndexFunc(defect.All(), func(d defect.Defect) bool { return d.Name == f.Name })
	}
	slices.SortFunc(found, func(a, b *Finding) int { return row(a) - row(b) })
	return found
}

// Runs leaves out the steps that are for no server of the finding: those for a cluster where it is known to be alone, and the
// one that guards against the loss of _meta_ where no version deletes it.
func (f *Finding) Runs(versions map[string]string, alone map[string]bool) {
	idle := func(step string) bool {
		return len(f.Nodes) > 0 && strings.HasPrefix(step, inCluster) && !slices.ContainsFunc(f.Nodes, func(node string) bool {
			return !alone[node] && (step != beforeStart || defect.MayHave("disk-full-drops-metadata", versions[node]))
		})
	}
	f.Now, f.After = slices.DeleteFunc(slices.Clone(f.Now), idle), slices.DeleteFunc(slices.Clone(f.After), idle)
}

func upgradeTo(d defect.Defect) string {
	text := "no version mends it yet"
	if d.Mended != "" {
		text = "use nats-server " + d.Mended + " or later"
	}
	return text + ": " + d.URLs()[0]
}
