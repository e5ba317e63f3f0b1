package engine

import (
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
)

// Just below its headroom, a check has no failure and no new problem.
func TestCheckPassesAtHeadroom(t *testing.T) {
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
	volume := gp3Volume()
	volume.cpus = 1 << 16 // every load runs in full
	for name, text := range shapes {
		t.Run(name, func(t *testing.T) {
			checkAt := func(factor float64) *results.Run {
				req := newRequest(t, profiles.Default, text)
				req.Profile.Workload = req.Profile.Workload.At(workload.Scenario{Rate: factor})
				return volume.check(t, req)
			}
			given := checkAt(1)
			h := capacity.EstimateHeadroom(given)
			if h == nil || h.Ratio == 0 {
				t.Fatalf("headroom %+v", h)
			}
			below := evaluate.Run(checkAt(0.97 * h.Ratio))
			for _, f := range append(below.With(evaluate.Failed, evaluate.Inconclusive), below.WorseThan(evaluate.Run(given))...) {
				if f.Rule != evaluate.RuleMemory { // the headroom is about the volume
					t.Errorf("%s is %s just below the headroom %+v", f.ID(), f.Outcome, h)
				}
			}
		})
	}
}

func TestPlanStartsAtHeadroom(t *testing.T) {
	for _, iops := range []float64{300, 1000, 3000} {
		v := gp3Volume()
		v.iops = iops
		plan := v.plan(t, newRequest(t, profiles.Default), false)
		headroom := capacity.EstimateHeadroom(&plan.Check).Ratio
		if first := plan.Trials[0].Factor; first > headroom || first < headroom/1.3 {
			t.Errorf("%v IOPS: the first trial is at %v×, want the level below %v×", iops, first, headroom)
		}
	}
}
