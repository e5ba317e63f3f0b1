package checkup

import (
	"slices"
	"testing"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/monitor"
)

// TestRouteOfPool: n1 and n2 talk on one route. On a second one, bytes that were sent before the first look must have arrived by the
// second; those that were sent between the looks at the two servers need not.
func TestRouteOfPool(t *testing.T) {
	type end struct{ in, out [2]int64 } // in both looks
	for name, test := range map[string]struct {
		n1, n2 end
		cut    bool
	}{
		"idle":                           {},
		"sent between the looks at both": {end{[2]int64{50, 50}, [2]int64{70, 75}}, end{[2]int64{75, 75}, [2]int64{50, 55}}, false},
		"cut in one direction":           {end{[2]int64{50, 50}, [2]int64{70, 90}}, end{[2]int64{70, 90}, [2]int64{60, 80}}, true},
		"cut, and only one sends":        {end{[2]int64{50, 50}, [2]int64{}}, end{[2]int64{}, [2]int64{60, 80}}, true},
	} {
		c := Check(threeServers(3, func(server string, look uint64, l *monitor.Look, _ *monitor.Stream) {
			if server == "n0" {
				return
			}
			first, e := &l.Routes.Routes[1], map[string]end{"n1": test.n1, "n2": test.n2}[server]
			first.ID, first.InBytes, first.OutBytes = 1, 1000<<look, 1000<<look
			l.Routes.Routes = append(l.Routes.Routes, monitor.Route{ID: 2, Remote: first.Remote, InBytes: e.in[look], OutBytes: e.out[look]})
		}))
		if slices.ContainsFunc(c.Findings, func(f *finding.Finding) bool { return f.Name == finding.Network.Name }) != test.cut {
			t.Errorf("%s: %s, %+v", name, c.Status, c.Findings)
		}
	}
}
