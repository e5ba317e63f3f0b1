package volumetype

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSmallest(t *testing.T) {
	steady := func(writes, bytes float64) IORates { return IORates{Writes: writes, Bytes: bytes} }
	type outcome struct {
		Size             int64
		IOPS, Throughput float64
		Short            *Shortfall
	}
	for _, tc := range []struct {
		name, typ string
		need      IORates
		minBytes  int64
		want      outcome
	}{
		{"minimum size", "gp2", steady(100, 0), 0, outcome{gib, 100, 25 * mib, nil}},
		{"sized by IOPS", "gp2", steady(420, 0), 0, outcome{140 * gib, 420, 105 * mib, nil}},
		{"sized by stored bytes", "gp2", steady(100, 0), 200*gib - 1, outcome{200 * gib, 600, 150 * mib, nil}},
		{"a smaller tier has it only as a burst", "standard-ssd", steady(900, 0), 0, outcome{8192 * gib, 2000, 400e6, nil}},
		{"included limits", "gp3-provisioned", steady(500, mib), 0, outcome{gib, 3000, 125 * mib, nil}},
		{"IOPS per GiB", "gp3-provisioned", steady(10_000, mib), 0, outcome{20 * gib, 10_000, 125 * mib, nil}},
		{"throughput per IOPS", "gp3-provisioned", steady(500, 1000*mib), 0, outcome{8 * gib, 4000, 1000 * mib, nil}},
		{"whole MiB/s, and the IOPS for them", "gp3-provisioned", steady(3182, 834e6), 0, outcome{7 * gib, 3184, 796 * mib, nil}},
		{"the size for the rounded IOPS", "premium-ssd-v2-provisioned", steady(10, 875.1e6), 0, outcome{8 * gib, 3504, 876e6, nil}},
		{"the least at any size", "ultra-disk", steady(10, 1e6), 2048 * gib, outcome{2048 * gib, 100, 1e6, nil}},
		{"no size is sufficient", "gp3", steady(3001, 0), 0, outcome{Short: &Shortfall{IOPS, 3000, 3001}}},
		{"above the maximum size", "gp2", IORates{}, 17 << 40, outcome{Short: &Shortfall{Size, 16 << 40, 17 << 40}}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			typ, err := Find(tc.typ)
			if err != nil {
				t.Fatal(err)
			}
			offer, short := typ.Smallest(tc.need, tc.minBytes)
			got := outcome{offer.Size, offer.Limits.Writes.Sustained, offer.Limits.Throughput.Sustained, short}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
