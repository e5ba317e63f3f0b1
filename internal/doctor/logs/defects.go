package logs

import (
	"cmp"
	"slices"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/defect"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
)

// addDefects adds the known defects of nats-server that the logs show for certain: those that lost data or stop JetStream come first,
// as they explain the others and do more harm. One that is only possible is a note; where the version would decide
// about it, the first finding asks for it.
func (d *Diagnosis) addDefects(nodes []*node) {
	var first, behind []*finding.Finding
	var possible, ofVersion []string
	for _, n := range nodes {
		for _, m := range defect.Find(defect.Seen{Events: n.known.Events()}) {
			list := &behind
			switch {
			case !m.Certain():
				// One of encrypted stores is worth a step only where something shows that the store is one.
				if m.Version == "" && (!slices.Contains(m.Facts, "encrypted") || n.encrypted || m.Event.Kind == serverlog.KeyMissing) {
					ofVersion = append(ofVersion, m.Name)
				}
				possible = append(possible, m.Name)
				continue
			case (m.Loses != "" || m.Stops) && !m.Ahead:
				list = &first
			}
			f := finding.OfDefect(m, n.key)
			f.Line = brief(m.Event.Text)
			f.AddFor(m.Event.Text != "", "%s, nats-server %s: %s", n.key, cmp.Or(m.Version, "of an unknown version"), brief(m.Event.Text))
			if i := slices.IndexFunc(*list, func(o *finding.Finding) bool { return o.Name == f.Name }); i >= 0 {
				join((*list)[i], f)
			} else {
				*list = append(*list, f)
			}
		}
	}
	d.Findings = slices.Concat(first, d.Findings, behind)
	d.Status = max(d.Status, status(first), status(behind))
	if len(d.Findings) == 0 || possible == nil || d.Findings[0].Is(finding.RecordTooLong) {
		return // where there is no trouble, or its cause is known, a defect that is only possible is none
	}
	d.Notes = append(d.Notes, "known defects of nats-server look like this, too: "+page.Names(unique(possible))+" (docs/known-defects.md says how to tell)")
	if ofVersion != nil {
		f := d.Findings[0]
		ask := "which version of nats-server is it? Some have a defect that looks like this: " + page.Names(unique(ofVersion))
		f.Now = slices.Insert(slices.Clone(f.Now), min(1, len(f.Now)), ask)
	}
}

// join adds the same defect on another node.
func join(f, o *finding.Finding) {
	f.Nodes, f.For = append(f.Nodes, o.Nodes...), append(f.For, o.For...)
	f.Since, f.Until = earliest(f.Since, o.Since), latest(f.Until, o.Until)
}
