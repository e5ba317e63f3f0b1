package finding

import (
	"slices"
	"strings"

	"storebench/internal/defect"
	"storebench/results"
)

// ahead is what sets a defect off.
var ahead = map[string]string{
	"start": "the next start", "stop": "the next stop", "kill": "a kill or a power loss", "change": "a change of settings",
	"request": "a request", "run": "what the server does",
}

// OfDefect is a known defect of nats-server on a node.
func OfDefect(m defect.Match, node string) *Finding {
	f := &Finding{
		Name: m.Name, What: m.What, Certainty: Certain, Status: results.Warn, Storage: m.Loses != "",
		Since: m.Event.At, Until: m.Event.At, Nodes: []string{node}, Now: []string{m.Now}, After: []string{upgradeTo(m.Defect)},
	}
	switch {
	case m.Ahead:
		f.What, f.Now = ahead[m.When]+" may set off a defect of nats-server: "+strings.ToLower(f.What[:1])+f.What[1:], []string{m.Before}
	case m.Loses != "":
		f.What += " (lost: " + m.Loses + ")"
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

// Runs leaves out the step that guards against the loss of _meta_, where no server of the finding has a version that deletes it.
func (f *Finding) Runs(versions map[string]string) {
	if len(f.Nodes) > 0 && !slices.ContainsFunc(f.Nodes, func(node string) bool { return defect.MayHave("disk-full-drops-metadata", versions[node]) }) {
		guards := func(step string) bool { return step == beforeStart }
		f.Now, f.After = slices.DeleteFunc(slices.Clone(f.Now), guards), slices.DeleteFunc(slices.Clone(f.After), guards)
	}
}

func upgradeTo(d defect.Defect) string {
	text := "no version mends it yet"
	if d.Mended != "" {
		text = "use nats-server " + d.Mended + " or later"
	}
	return text + ": " + d.URLs()[0]
}
