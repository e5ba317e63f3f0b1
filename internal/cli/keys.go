package cli

import (
	"storebench/internal/profiles/workload"
	"storebench/internal/report/page"
	"storebench/internal/results/capacity"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

// requireDecidingKeys returns a usage error if w lacks a number of keys that decides the answer.
func requireDecidingKeys(w workload.Workload) error {
	d := capacity.FindDecidingKeys(w)
	if d == nil {
		return nil
	}
	buckets := "the KV bucket"
	remedy := "add --keys N"
	if len(w.Streams) > 1 {
		buckets = page.JoinNames(d.Groups)
		remedy = "set keys in the profile, which storebench profiles show writes"
	}
	return cmderr.Usagef("the number of keys in %s decides the answer: %s. The volume needs %s with %s keys, and %s with the "+
		"%s that the limits allow, because those do not fit into %s of memory", buckets, remedy,
		units.FormatValue(d.Assumed, units.BytesPerSecond), units.Comma(int64(len(d.Groups)*workload.DefaultKeys)),
		units.FormatValue(d.Filled, units.BytesPerSecond), units.Comma(int64(d.MostKeys)), w.Server.Memory.Human())
}
