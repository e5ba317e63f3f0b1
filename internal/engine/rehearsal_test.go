package engine

import (
	"math"
	"testing"

	"storebench/internal/engine/runner"
	"storebench/internal/probes/rehearsal"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

func TestHostWithASlowLinkServesTheCopy(t *testing.T) {
	check := runtest.ReadFile(t, "../../docs/samples/rehearsal.json.zst").Check
	for slow := range check.Volumes {
		var links []measure.Link
		for _, link := range check.Volumes[0].Rehearsal.Links {
			if link.From == slow || link.To == slow {
				link.Throughput = 10e6
			}
			links = append(links, link)
		}
		p := &rehearsal.Probe{Space: math.MaxInt64}
		sizeRehearsal(p, check, links, runner.Reserve{})
		if p.Source != slow || math.Round(p.CopySpeed) != 12e6 {
			t.Errorf("host %d has the slow link, but host %d serves a copy of %g bytes per second", slow, p.Source, p.CopySpeed)
		}
	}
}

func TestFewCPUsGetASmallerCopy(t *testing.T) {
	g := workload.StreamGroup{Count: 4, Replicas: 3, Rate: 100}
	g.Size = units.Size(1000 - g.RecordSize())
	w := workload.Workload{Streams: []workload.StreamGroup{g}}
	// On two CPUs, a record of 1,000 bytes takes 8 µs.
	for cpus, want := range map[float64]float64{16: 312, 5: 312, 2: 125, 0.5: 31} {
		if got := copySpeedOn(cpus, w) / 1e6; math.Abs(got-want) > 1 {
			t.Errorf("%g CPUs: %g MB/s, want %g", cpus, got, want)
		}
	}
}
