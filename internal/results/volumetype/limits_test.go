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

func TestShortfall(t *testing.T) {
	for _, tc := range []struct {
		name string
		typ  string
		size int64
		need IORates
		want *Shortfall
	}{
		{"idle", "gp2", 16 * gib, IORates{}, nil},
		{"at the limit", "gp2", 100 * gib, IORates{Reads: 100, Writes: 200, Bytes: 75 * mib}, nil},
		{"over the limit", "gp2", 16 * gib, IORates{Writes: 420, Bytes: mib},
			&Shortfall{IOPS, 100, 420}},
		{"burst credits do not count", "gp2", 100 * gib, IORates{Writes: 301}, &Shortfall{IOPS, 300, 301}},
		{"throughput only", "gp2", 16 * gib, IORates{Writes: 50, Bytes: 30 * mib},
			&Shortfall{Throughput, 25 * mib, 30 * mib}},
		{"reads only", "pd-standard", 100 * gib, IORates{Reads: 100}, &Shortfall{IOPS, 75, 100}},
		{"writes only", "pd-standard", 100 * gib, IORates{Writes: 100}, nil},
		{"mixed reads and writes", "pd-standard", 100 * gib, IORates{Reads: 75, Writes: 75}, &Shortfall{IOPS, 100, 150}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := mustLimits(t, tc.typ, tc.size).Shortfall(tc.need)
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
		if got := tc.rate.OneMinuteRate(); got != tc.want {
			t.Errorf("%+v.OneMinuteRate() = %g, want %g", tc.rate, got, tc.want)
		}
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
