package profiles_test

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/text/units"
)

func TestParseThreshold(t *testing.T) {
	for _, tt := range []struct {
		text, canonical string
		value           float64
		unit            units.Unit
	}{
		{"fsync.p99<10ms", "fsync.p99 < 10ms", .01, units.Seconds},
		{" fsync.p99.9 <= 250 µs ", "fsync.p99.9 <= 250us", 250e-6, units.Seconds},
		{"fsync.p999<2m", "fsync.p99.9 < 120s", 120, units.Seconds},
		{"crash_recovery<2d", "crash_recovery < 2d", 172800, units.Seconds},
		{"crash_recovery<1w", "crash_recovery < 7d", 604800, units.Seconds},
		{"crash_recovery<1h30m", "crash_recovery < 90m", 5400, units.Seconds},
		{"crash_recovery<601s", "crash_recovery < 601s", 601, units.Seconds},
		{"fsync.rate>=1000/s", "fsync.rate >= 1000/s", 1000, units.PerSecond},
		{"backlog.value<1s", "backlog < 1s", 1, units.Seconds},
		{"write_throughput>2.5MB/s", "write_throughput > 2.5MB/s", 2.5e6, units.BytesPerSecond},
		{"catchup_memory<8gib", "catchup_memory < 8GiB", 8 << 30, units.Bytes},
		{"publish_rate>1.5x", "publish_rate > 1.5x", 1.5, "x"},
		{"write_iops>3,000", "write_iops > 3000", 3000, ""},
		{"write_iops > 3k/s", "write_iops > 3000/s", 3000, units.PerSecond},
		{"publish_rate > 1.1250 msg/s", "publish_rate > 1.1250/s", 1.125, units.PerSecond},
		{"fsync.p99<1.125ms", "fsync.p99 < 1.125ms", .001125, units.Seconds},
		{"catchup_memory<8Gi", "catchup_memory < 8GiB", 8 << 30, units.Bytes},
		{"iops_share<50 %", "iops_share < 50%", .5, units.Ratio},
		{"undelivered_percent<0.005", "undelivered_percent < 0.005", .005, ""},
		{"leaders_lost<=0", "leaders_lost <= 0", 0, ""},
		{"iops_share<150%", "iops_share < 150%", 1.5, units.Ratio},
		{"undelivered_percent<2%", "undelivered_percent < 2", 2, ""},
	} {
		got := mustParse(t, tt.text)
		if got.String() != tt.canonical || got.Value != tt.value || got.Unit != tt.unit {
			t.Errorf("%q: got %q, %v %s", tt.text, got.String(), got.Value, got.Unit)
		}
	}
}

func TestParseThresholdErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                             "expected METRIC.STAT<VALUE",
		"fsync.fdatasync p99 < 10ms":   "unknown statistic",
		"fsync.p99 < 1s, fsync < 2s":   "expected METRIC.STAT<VALUE",
		"fsync.avg < 10ms":             "did you mean mean?",
		"fsync.p(99) < 10ms":           "no parentheses",
		"p(99) < 100":                  "as in fsync.p99<10ms",
		"fsync.p99 = 10ms":             "unknown operator",
		"fsync.p99 > 10ms":             "must be a maximum",
		"fsync.rate < 10/s":            "must be a minimum",
		"fsync.p99 <":                  "invalid value",
		"fsync.p99 < -1ms":             "invalid value",
		"fsync.p99 < NaN":              "invalid value",
		"fsync.p99 < 10mz":             "did you mean ms?",
		"write_throughput > 100mb/s":   "mb means bits",
		"write_throughput > 1Gb/s":     "Gb means bits",
		"write_throughput > 1Gbps":     "Gbps means bits",
		"write_throughput > 3.500MB/s": "write 3500MB or 3.5MB",
		"write_throughput > 100MB":     "such as 50MB/s",
		"write_throughput > 100/s":     "such as 50MB/s",
		"write_iops > 16.384":          "write 16384 or",
		"server_memory < 512":          "such as 64MiB",
		"server_memory < 9000TiB":      "too large",
	} {
		if _, err := profiles.ParseThreshold(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func mustParse(t *testing.T, text string) profiles.Threshold {
	t.Helper()
	th, err := profiles.ParseThreshold(text)
	if err != nil {
		t.Fatal(err)
	}
	return th
}

func TestThresholdMatchesMetric(t *testing.T) {
	for text, want := range map[string]string{
		"fsync.p99 < 10ms":    "",
		"fsync.rate > 100":    "",
		"publish_rate > 2x":   "",
		"write_iops > 2x":     "such as 1000/s",
		"iops_share < 0.5":    "such as 50%",
		"iops_share > 50%":    "must be a maximum",
		"fsnyc.p99 < 10ms":    `did you mean "fsync"?`,
		"latency.max < 1s":    "unknown metric latency",
		"fsync < 10ms":        "needs a statistic",
		"write_iops.max < 10": "is a single value",
		"fsync.p99 < 10":      "such as 10ms",
		"fsync.p99 < 2x":      "such as 10ms",
		"fsync.rate > 1MB/s":  "such as 1000/s",
	} {
		_, err := profiles.ParseThreshold(text)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestOverride(t *testing.T) {
	warn := mustParse(t, "fsync.p99 < 10ms")
	warn.Level, warn.Why = profiles.LevelWarn, "from etcd"
	median := mustParse(t, "fsync.p50 < 1s")
	have := []profiles.Threshold{warn, median, mustParse(t, "fsync.p99 < 1s")}

	replacement := mustParse(t, "fsync.p99 < 10ms")
	got := profiles.Override(have, 1, replacement)
	replacement.Custom = true
	if diff := cmp.Diff([]profiles.Threshold{replacement, median}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	added := mustParse(t, "fsync.max < 5ms")
	added.Custom = true
	if diff := cmp.Diff(append(have, added), profiles.Override(have, 1, added)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestOverrideKeepsStricterWarning(t *testing.T) {
	for _, tt := range []struct {
		warn, fail, override string
		stays                bool
	}{
		{"iops_share < 100%", "iops_share < 150%", "iops_share < 145%", true},
		{"iops_share < 100%", "iops_share < 150%", "iops_share < 150%", false},
		{"iops_share < 100%", "iops_share < 150%", "iops_share < 90%", false},
		{"iops_share < 100%", "iops_share < 150%", "iops_share < 200%", false},
		{"publish_rate > 2x", "publish_rate > 1x", "publish_rate > 150/s", true},
		{"publish_rate > 2x", "publish_rate > 1x", "publish_rate > 100/s", false},
		{"publish_rate > 2x", "publish_rate > 1x", "publish_rate > 50/s", false},
	} {
		warn := mustParse(t, tt.warn)
		warn.Level = profiles.LevelWarn
		got := profiles.Override([]profiles.Threshold{mustParse(t, tt.fail), warn}, 100, mustParse(t, tt.override))
		if slices.Contains(got, warn) != tt.stays {
			t.Errorf("%s gives %v; want the warning to stay: %v", tt.override, got, tt.stays)
		}
	}
}

// An override that equals the built-in failure threshold accepts all below it. A saved run has the user's overrides already, and
// giving one of those again must change nothing.
func TestOverrideThatEqualsTheFailureThreshold(t *testing.T) {
	builtIn := []profiles.Threshold{mustParse(t, "replacement_wait < 5s"), mustParse(t, "replacement_wait < 2s")}
	builtIn[1].Level = profiles.LevelWarn
	for text, remaining := range map[string]int{"replacement_wait < 4999ms": 2, "replacement_wait < 5s": 1, "replacement_wait < 5001ms": 1} {
		once := profiles.Override(builtIn, 1, mustParse(t, text))
		if len(once) != remaining || !once[0].Custom {
			t.Errorf("%s gives %v, want %d thresholds", text, once, remaining)
		}
		if diff := cmp.Diff(once, profiles.Override(once, 1, mustParse(t, text))); diff != "" {
			t.Errorf("%s (-once +twice):\n%s", text, diff)
		}
	}
}

// A threshold that does not apply to the workload neither loosens a built-in one, nor enforces it.
func TestLoosenedFollowsConditions(t *testing.T) {
	threshold := func(text string, when profiles.Condition) profiles.Threshold {
		th := mustParse(t, text)
		th.When = when
		return th
	}
	loose := threshold("io_stall.max < 1h", "")
	looseWithGets := threshold("io_stall.max < 1h", profiles.WhenGets)
	strictWithGets := threshold("io_stall.max < 1ms", profiles.WhenGets)
	for name, tt := range map[string]struct {
		thresholds []profiles.Threshold
		getRate    float64
		want       []string
	}{
		"the strict one applies":        {[]profiles.Threshold{loose, strictWithGets}, 1, nil},
		"the strict one does not apply": {[]profiles.Threshold{loose, strictWithGets}, 0, []string{"io_stall.max"}},
		"none applies":                  {[]profiles.Threshold{looseWithGets}, 0, []string{"io_stall.max"}},
	} {
		w := workload.Workload{Streams: []workload.StreamGroup{{Count: 1, Rate: 1, GetRate: tt.getRate}}}
		if got := profiles.Loosened(tt.thresholds, w); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

// A copy of a built-in threshold is not the user's.
func TestCustomThresholdsOfProfile(t *testing.T) {
	const text = "{name: own, extends: raft, thresholds: [{fail: backlog < 250ms, why: a}, {fail: fsync.max < 1s, why: b}]}"
	p, err := profiles.Parse("own.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	for _, threshold := range p.Thresholds {
		if want := threshold.ID() == "fsync.max"; threshold.Custom != want {
			t.Errorf("%s: Custom = %v, want %v", threshold, threshold.Custom, want)
		}
	}
}

// A threshold is stored as its text alone, so a result file cannot show one and apply another.
func TestThresholdJSON(t *testing.T) {
	data, err := mustParse(t, "fsync.p99 < 10ms").MarshalJSON()
	if want := `{"fail":"fsync.p99 < 10ms"}`; err != nil || strings.TrimSpace(string(data)) != want {
		t.Errorf("got %s, %v, want %s", data, err, want)
	}
	for _, invalid := range []string{
		`{}`, `{"fail":"fsync.p99"}`, `{"fail":"nothing<1"}`, `{"fail":"backlog<1s","warn":"backlog<1s"}`,
		`{"fail":"backlog<1s","when":"never"}`,
	} {
		if err := json.Unmarshal([]byte(invalid), new(profiles.Threshold)); err == nil {
			t.Errorf("%s was accepted", invalid)
		}
	}
}

func TestAbsolute(t *testing.T) {
	for _, tt := range []struct {
		text   string
		demand float64
		want   string
	}{
		{"publish_rate > 2x", 1000, "publish_rate > 2000/s"},
		{"block_write.rate > 2x", 1000, "block_write.rate > 2000/s"},
		{"write_iops > 7/s", 440, "write_iops > 7/s"},
	} {
		if got := mustParse(t, tt.text).Absolute(tt.demand).String(); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.text, got, tt.want)
		}
	}
}

func TestConditionHolds(t *testing.T) {
	always := workload.Server{SyncInterval: workload.SyncAlways}
	async := workload.StreamGroup{Rate: 1, Config: workload.StreamConfig{PersistMode: workload.PersistAsync}}
	type groups = []workload.StreamGroup
	for _, tt := range []struct {
		name               string
		w                  workload.Workload
		syncAlways, stored bool
	}{
		{"default", workload.Workload{Streams: groups{{}}}, false, false},
		{"sync always", workload.Workload{Server: always, Streams: groups{{Rate: 1}}}, true, false},
		{"only async streams", workload.Workload{Server: always, Streams: groups{async}}, false, false},
		{"some async streams", workload.Workload{Server: always, Streams: groups{async, {Rate: 1}}}, true, false},
		{"only idle streams sync", workload.Workload{Server: always, Streams: groups{async, {}}}, false, false},
		{"stored bytes in one group", workload.Workload{Streams: groups{{}, {Stored: 1}}}, false, true},
	} {
		for condition, want := range map[profiles.Condition]bool{
			"": true, profiles.WhenSyncAlways: tt.syncAlways, profiles.WhenSyncDefault: !tt.syncAlways,
			profiles.WhenStored: tt.stored,
		} {
			if got := condition.Holds(tt.w); got != want {
				t.Errorf("%s: %q holds: %v, want %v", tt.name, condition, got, want)
			}
		}
	}
}

func FuzzParseThreshold(f *testing.F) {
	seeds := []string{"fsync.p99.9<10ms", "publish_rate > 1x", "iops_share<7.5%", "fsync.rate>=1.5/s", "state_size<1.5KiB", "\xff<"}
	for _, seed := range seeds {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		threshold, err := profiles.ParseThreshold(text)
		if err == nil && mustParse(t, threshold.String()) != threshold {
			t.Errorf("%q does not parse as %q does", threshold.String(), text)
		}
	})
}

// The first release saved a rate with three decimals as it was typed.
func TestSavedThresholdWithThreeDecimals(t *testing.T) {
	for _, text := range []string{"publish_rate > 1.125/s", "write_iops > 1.125", "backlog < 1.125s", "publish_rate > 1.125x"} {
		var got profiles.Threshold
		if err := json.Unmarshal([]byte(`{"fail":"`+text+`"}`), &got); err != nil || got.Value != 1.125 {
			t.Errorf("%s: got %v, %v", text, got.Value, err)
		}
	}
}

func TestPrintedThresholdsAreReadBack(t *testing.T) {
	random := rand.New(rand.NewPCG(126, 3))
	for _, text := range []string{
		"fsync.p99<1s", "write_iops>1", "write_iops>1/s", "publish_rate>1x", "iops_share<1%", "leaders_lost<1",
		"server_memory<1B", "write_throughput>1B/s",
	} {
		want := mustParse(t, text)
		for range 500 {
			want.Value = units.RoundSignificant(math.Pow(10, 18*random.Float64()-8), 1+random.IntN(6))
			if want.Unit == units.Bytes || want.Unit == units.BytesPerSecond {
				want.Value = math.Round(want.Value)
			}
			if got := mustParse(t, want.String()); got != want {
				t.Fatalf("%s: got %v, want %v", want, got.Value, want.Value)
			}
		}
	}
}
