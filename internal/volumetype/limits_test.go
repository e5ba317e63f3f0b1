package volumetype

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func mustLimits(t *testing.T, name string, size int64) Limits {
	t.Helper()
	typ, err := Find(name)
	if err != nil {
		t.Fatal(err)
	}
	l, err := typ.At(size)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestShortfalls(t *testing.T) {
	for _, tc := range []struct {
		name string
		typ  string
		size int64
		need Need
		want []string
	}{
		{"idle", "gp2", 16 * gib, Need{}, nil},
		{"at the limit", "gp2", 100 * gib, Need{Sustained: Load{Reads: 100, Writes: 200, Bytes: 75 * mib}}, nil},
		{"over the limit", "gp2", 16 * gib, Need{Sustained: Load{Writes: 420, Bytes: mib}, WorstMinute: Load{Writes: 420, Bytes: mib}},
			[]string{"100 IOPS of 420 needed"}},
		{"burst credit covers the worst minute", "gp2", 100 * gib, Need{Sustained: Load{Writes: 250}, WorstMinute: Load{Writes: 3000}}, nil},
		{"worst minute above the burst limit", "gp2", 100 * gib, Need{Sustained: Load{Writes: 250}, WorstMinute: Load{Writes: 3001}},
			[]string{"3000 IOPS of 3001 needed in the worst minute"}},
		{"no burst credit", "gp3", 100 * gib, Need{Sustained: Load{Writes: 2000}, WorstMinute: Load{Writes: 3500, Bytes: 200 * mib}},
			[]string{"3000 IOPS of 3500 needed in the worst minute", "125 MiB/s of 200 MiB/s needed in the worst minute"}},
		{"throughput only", "gp2", 16 * gib, Need{Sustained: Load{Writes: 50, Bytes: 30 * mib}},
			[]string{"25.0 MiB/s of 30.0 MiB/s needed"}},
		{"reads only", "pd-standard", 100 * gib, Need{Sustained: Load{Reads: 100}}, []string{"75 IOPS of 100 needed"}},
		{"writes only", "pd-standard", 100 * gib, Need{Sustained: Load{Writes: 100}}, nil},
		{"mixed reads and writes", "pd-standard", 100 * gib, Need{Sustained: Load{Reads: 75, Writes: 75}}, []string{"100 IOPS of 150 needed"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var got []string
			for _, s := range mustLimits(t, tc.typ, tc.size).shortfalls(tc.need) {
				got = append(got, s.String())
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// A small credit is spread over the minute.
func TestOneMinuteRate(t *testing.T) {
	for _, tc := range []struct {
		rate Rate
		want float64
	}{
		{Rate{Sustained: 100}, 100},
		{Rate{Sustained: 100, Burst: 3000, Credit: 6000}, 200},
		{Rate{Sustained: 100, Burst: 3000, Credit: 60 * 2900}, 3000},
		{Rate{Sustained: 100, Burst: 3000, Credit: 5.4e6}, 3000},
	} {
		if got := tc.rate.oneMinuteRate(); got != tc.want {
			t.Errorf("%+v.oneMinuteRate() = %g, want %g", tc.rate, got, tc.want)
		}
	}
}

func TestSmallest(t *testing.T) {
	writes := func(n float64) Need { return Need{Sustained: Load{Writes: n}, WorstMinute: Load{Writes: n}} }
	for _, tc := range []struct {
		name, typ string
		need      Need
		minBytes  int64
		want      int64
		reason    string
	}{
		{"minimum size", "gp2", writes(100), 0, gib, ""},
		{"sized by IOPS", "gp2", writes(420), 0, 140 * gib, ""},
		{"sized by stored bytes", "gp2", writes(100), 200*gib - 1, 200 * gib, ""},
		{"no size is sufficient", "gp3", writes(3001), 0, 0, "3000 IOPS of 3001 needed"},
		{"above the maximum size", "gp2", writes(1), 17 << 40, 0, "gp2 supports sizes from 1GiB to 16TiB, not 17TiB"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			typ, err := Find(tc.typ)
			if err != nil {
				t.Fatal(err)
			}
			if size, reason := typ.Smallest(tc.need, tc.minBytes); size != tc.want || reason != tc.reason {
				t.Errorf("Smallest() = %d, %q; want %d, %q", size, reason, tc.want, tc.reason)
			}
		})
	}
}

// BurstDuration returns how long a full credit sustains the burst rate.
func (r Rate) BurstDuration() time.Duration {
	if r.Credit == 0 {
		return 0
	}
	return seconds(r.Credit / (r.Burst - r.Sustained))
}

// RefillDuration returns how long an empty credit takes to refill on an idle volume.
func (r Rate) RefillDuration() time.Duration {
	if r.Credit == 0 {
		return 0
	}
	return seconds(r.Credit / r.Sustained)
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
