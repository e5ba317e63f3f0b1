package engine

import (
	"testing"

	"storebench/internal/engine/runner"
	"storebench/internal/metrics"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
)

// atRate returns req with only its rates multiplied, as a user would who verifies the headroom.
func atRate(req Request, factor float64) Request {
	p := *req.Profile
	p.Workload = p.Workload.Clone()
	for i := range p.Workload.Streams {
		g := &p.Workload.Streams[i]
		g.Rate *= factor
		g.GetRate *= factor
		g.EraseRate *= factor
		for j := range g.Consumers {
			g.Consumers[j].ReplayRate *= factor
		}
	}
	req.Profile = &p
	return req
}

// A load below the headroom passes, and one above it does not.
func TestHeadroomIsFirstWarning(t *testing.T) {
	shape := func(server, group string) string {
		return "workload: {server: {" + server + "}, streams: [{count: 2, size: 1KiB, " + group + "}]}"
	}
	shapes := map[string]string{
		"plain":          "",
		"several groups": severalGroups,
		"R1":             shape("", "rate: 500, replicas: 1"),
		"KV":             shape("memory_limit: 1GiB", "rate: 10, keys: 2000000, config: {max_msgs_per_subject: 1}"),
		"cached KV":      shape("memory_limit: 8GiB", "rate: 10, keys: 1000000, config: {max_msgs_per_subject: 1}"),
		"gets":           shape("memory_limit: 1GiB", "rate: 100, get_rate: 5, config: {max_age: 1h}"),
		"sync always":    shape("sync_interval: always", "rate: 20"),
		"serial fsyncs":  shape("sync_interval: always", "rate: 20, replicas: 1"),
		"erases":         shape("", "rate: 100, erase_rate: 1"),
		"max_age":        shape("", "rate: 200, config: {max_age: 48h}"),
		"max_file_store": shape("max_file_store: 1GiB", "rate: 100, config: {max_age: 1h}"),
		"stored":         shape("", "rate: 200, stored: 60GiB"),
		"many consumers": shape("", "rate: 5000, consumers: [{count: 400}]"),
		"idle consumers": shape("", "rate: 20, consumers: [{count: 400}]"),
		"replay":         shape("", "rate: 10, consumers: [{count: 4, replay_rate: 2000}]"),
		"lag":            shape("", "rate: 100, config: {retention: workqueue}, consumers: [{count: 2, lag: 48h}]"),
	}
	slowWrites := largeVolume()
	slowWrites.change = func(s runner.Step, values map[metrics.Metric]float64) {
		values[metrics.BlockWrite] = workloadOf(s).Rate() / 8000
	}
	for volumeName, volume := range map[string]fakeVolume{"gp3": gp3Volume(), "slow writes": slowWrites} {
		volume.cpus = 1 << 16 // every load runs in full
		for name, text := range shapes {
			t.Run(volumeName+"/"+name, func(t *testing.T) {
				req := newRequest(t, profiles.Default, text)
				verdictAt := func(factor float64) evaluate.Verdict {
					return evaluate.Run(volume.check(t, atRate(req, factor)))
				}
				h := verdictAt(1).Headroom
				if h == nil {
					t.Fatal("no headroom")
				}
				for share, passes := range map[float64]bool{0.5: true, 0.97: true, 1.03: false} {
					status := verdictAt(share * h.Ratio).Status
					missed := status == results.Warn || status == results.Fail
					if passes && status != results.Pass || !passes && !missed {
						t.Errorf("%v at %v times the headroom of %.3g× (%s)", status, share, h.Ratio, h.Resource)
					}
				}
			})
		}
	}
}

// What the rate does not change sets no headroom while it passes, and leaves none once it warns.
func TestHeadroomBesideFixedCosts(t *testing.T) {
	for metric, warning := range map[metrics.Metric]float64{metrics.Election: 2, metrics.CrashRecovery: 900} {
		verdictWith := func(seconds float64) evaluate.Verdict {
			v := gp3Volume()
			v.iops *= 10 // otherwise the transfers of a higher rate would slow the election
			v.change = func(_ runner.Step, values map[metrics.Metric]float64) { values[metric] = seconds }
			req := newRequest(t, profiles.Default)
			req.Profile.Workload.Streams[0].Stored = 60 << 30
			return evaluate.Run(v.check(t, req))
		}
		if h := verdictWith(0.9 * warning).Headroom; h == nil || h.Resource != metrics.ThroughputShare {
			t.Errorf("%s passes: headroom %+v, want that of the throughput", metric, h)
		}
		if v := verdictWith(1.1 * warning); v.Status != results.Warn || v.Headroom != nil {
			t.Errorf("%s warns: %v with the headroom %+v, want a warning without", metric, v.Status, v.Headroom)
		}
	}
}
