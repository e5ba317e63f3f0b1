package volumetype

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func limitsOf(t *testing.T, name string, size int64) Limits {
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
		{"over it", "gp2", 16 * gib, Need{Sustained: Load{Writes: 420, Bytes: mib}, WorstMinute: Load{Writes: 420, Bytes: mib}},
			[]string{"100 IOPS of 420 needed"}},
		{"the credit serves the worst minute", "gp2", 100 * gib, Need{Sustained: Load{Writes: 250}, WorstMinute: Load{Writes: 3000}}, nil},
		{"and no more than its burst", "gp2", 100 * gib, Need{Sustained: Load{Writes: 250}, WorstMinute: Load{Writes: 3001}},
			[]string{"3000 IOPS of 3001 needed in the worst minute"}},
		{"a type without a credit", "gp3", 100 * gib, Need{Sustained: Load{Writes: 2000}, WorstMinute: Load{Writes: 3500, Bytes: 200 * mib}},
			[]string{"3000 IOPS of 3500 needed in the worst minute", "125 MiB/s of 200 MiB/s needed in the worst minute"}},
		{"bytes alone", "gp2", 16 * gib, Need{Sustained: Load{Writes: 50, Bytes: 30 * mib}},
			[]string{"25.0 MiB/s of 30.0 MiB/s needed"}},
		{"reads alone", "pd-standard", 100 * gib, Need{Sustained: Load{Reads: 100}}, []string{"75 IOPS of 100 needed"}},
		{"writes alone", "pd-standard", 100 * gib, Need{Sustained: Load{Writes: 100}}, nil},
		{"reads and writes share", "pd-standard", 100 * gib, Need{Sustained: Load{Reads: 75, Writes: 75}}, []string{"100 IOPS of 150 needed"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var got []string
			for _, s := range limitsOf(t, tc.typ, tc.size).shortfalls(tc.need) {
				got = append(got, s.String())
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// A small credit is spread over the minute.
func TestOverOneMinute(t *testing.T) {
	for _, tc := range []struct {
		rate Rate
		want float64
	}{
		{Rate{Sustained: 100}, 100},
		{Rate{Sustained: 100, Burst: 3000, Credit: 6000}, 200},
		{Rate{Sustained: 100, Burst: 3000, Credit: 60 * 2900}, 3000},
		{Rate{Sustained: 100, Burst: 3000, Credit: 5.4e6}, 3000},
	} {
		if got := tc.rate.overOneMinute(); got != tc.want {
			t.Errorf("%+v does %g a second for a minute, want %g", tc.rate, got, tc.want)
		}
	}
}

func TestSmallest(t *testing.T) {
	writes := func(n float64) Need { return Need{Sustained: Load{Writes: n}, WorstMinute: Load{Writes: n}} }
	for _, tc := range []struct {
		name, typ string
		need      Need
		least     int64
		want      int64
		short     string
	}{
		{"the smallest that is sold", "gp2", writes(100), 0, gib, ""},
		{"by its operations", "gp2", writes(420), 0, 140 * gib, ""},
		{"by what is stored", "gp2", writes(100), 200*gib - 1, 200 * gib, ""},
		{"no size", "gp3", writes(3001), 0, 0, "3000 IOPS of 3001 needed"},
		{"a size that is not sold", "gp2", writes(1), 17 << 40, 0, "gp2 is sold from 1GiB to 16TiB, not with 17TiB"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			typ, err := Find(tc.typ)
			if err != nil {
				t.Fatal(err)
			}
			if size, short := typ.Smallest(tc.need, tc.least); size != tc.want || short != tc.short {
				t.Errorf("%d, %q; want %d, %q", size, short, tc.want, tc.short)
			}
		})
	}
}

// Lasts returns how long a full credit sustains the burst rate.
func (r Rate) Lasts() time.Duration {
	if r.Credit == 0 {
		return 0
	}
	return seconds(r.Credit / (r.Burst - r.Sustained))
}

// Refills returns how long an empty credit takes to refill on an idle volume.
func (r Rate) Refills() time.Duration {
	if r.Credit == 0 {
		return 0
	}
	return seconds(r.Credit / r.Sustained)
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
