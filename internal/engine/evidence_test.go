package engine

import (
	"slices"
	"testing"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
)

func TestEveryProfileGivesTheSameAnswer(t *testing.T) {
	const gets = "workload: {server: {memory_limit: 1GiB}, streams: [{rate: 10, size: 1KiB, replicas: 1, stored: 10GiB, get_rate: 20}]}"
	for _, tt := range []struct {
		workload string
		metric   metrics.Metric
		failing  float64
	}{
		{"", metrics.WriteIOPS, 170},
		{"", metrics.WriteThroughput, 2e6},
		{"", metrics.Election, 5},
		{syncAlways, metrics.PublishRate, 500},
		{gets, metrics.ReadThroughput, 20e6},
	} {
		for _, name := range profiles.Names() {
			for _, want := range []results.Status{results.Pass, results.Fail} {
				v := largeVolume()
				v.change = func(_ runner.ProbeStep, values map[metrics.Metric]float64) {
					values[metrics.CatchupMissing] = 0
					values[metrics.CatchupErrors] = 0
					if want == results.Fail {
						values[tt.metric] = tt.failing
					}
				}
				req := newRequest(t, name, tt.workload)
				if req.Profile.Soak {
					req.Duration = time.Minute
				}
				if got := evaluate.Run(v.check(t, req)).Status; got != want {
					t.Errorf("%s, %s: %v, want %v", name, tt.metric, got, want)
				}
			}
		}
	}
}

func TestNoPassWithoutEvidence(t *testing.T) {
	without := func(step string) func(*Request) {
		return func(req *Request) {
			req.Profile.Steps = slices.DeleteFunc(req.Profile.Steps, func(name string) bool { return name == step })
		}
	}
	for _, tt := range []struct {
		name, workload string
		change         func(*Request)
	}{
		{"no canary", "", without("canary")},
		{"no IOPS", "", without("write-iops")},
		{"no throughput", "", without("throughput")},
		{"no failover", "", without("failover")},
		{"no publish rate", syncAlways, without("publish-rate")},
		{"no test for a no-op fsync", "workload: {streams: [{rate: 10, size: 1KiB, replicas: 1}]}", without("fsync")},
		{"--skip", "", func(req *Request) { req.Skip = []string{"startup"} }},
		{"--allow-live", "", func(req *Request) { req.AllowLive = true }},
		{"--duration", "", func(req *Request) { req.Duration = 15 * time.Second }},
		{"an omitted threshold", "", func(req *Request) { req.Profile.Thresholds = req.Profile.Thresholds[1:] }},
		{"a demoted threshold", "", func(req *Request) { req.Profile.Thresholds[0].Level = profiles.LevelWarn }},
		{"a reversed threshold", "", func(req *Request) {
			req.Profile.Thresholds[0].Op = profiles.GreaterEqual
			req.Profile.Thresholds[0].Value = 0
		}},
		{"another condition", "", func(req *Request) { req.Profile.Thresholds[0].When = profiles.WhenGets }},
		{"a mirror", "", func(req *Request) { req.Profile.Workload.Streams[0].NotCovered = []string{"stream mirror"} }},
	} {
		req := newRequest(t, "quick", tt.workload)
		tt.change(&req)
		if got := evaluate.Run(largeVolume().check(t, req)).Status; got != results.Incomplete {
			t.Errorf("%s: the check is %v, want incomplete", tt.name, got)
		}
		v, c := capacity.OfPlan(largeVolume().plan(t, req, false))
		if v.Status != results.Incomplete || c.Recommended != nil {
			t.Errorf("%s: the plan is %v and recommends %v, want incomplete without a load", tt.name, v.Status, c.Recommended)
		}
	}
}

func TestUnsupportedFailureThresholdIsNotDropped(t *testing.T) {
	req := newRequest(t, profiles.Default, "thresholds: [{fail: readloop_pause < 100ms}]")
	req.Server = runner.Server{Program: "nats-server", Version: "2.12.4"}
	_, err := Prepare(req)
	wantUsageError(t, err, "need the embedded server")
}
