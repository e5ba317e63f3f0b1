package store

import (
	"testing"

	"storebench/internal/nats/rehearsal"
	"storebench/internal/nats/storedir"
	"storebench/results"
)

// TestDowngrade: an ack_policy that the rehearsed version does not know is told before a cluster meets it.
func TestDowngrade(t *testing.T) {
	said := []rehearsal.Said{{Text: `Error unmarshalling consumer metafile "jetstream/A/streams/S/obs/C/meta.inf": can not unmarshal …`}}
	cluster := []storedir.Group{{Name: "_meta_", Kind: "meta"}}
	for _, test := range []struct {
		version string
		groups  []storedir.Group
		said    []rehearsal.Said
		want    string
	}{
		{"2.10.29", cluster, said, "flow-control-downgrade-deletes"}, {"2.12.4", cluster, said, "flow-control-downgrade-stops"},
		{"2.12.4", nil, said, ""}, {"2.12.4", cluster, nil, ""},
	} {
		i, start, got := &Inspection{Store: &storedir.Store{Groups: test.groups}}, rehearsal.Start{Version: test.version, Said: test.said}, ""
		i.AddRehearsal(&rehearsal.Report{Starts: []rehearsal.Start{start, start}})
		for _, f := range i.Findings {
			if f.Status == results.Fail {
				got += f.Name
			}
		}
		if got != test.want {
			t.Errorf("%+v: %q", test, got)
		}
	}
}
