package profiles_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/profiles"
	"storebench/results/measure"
)

func TestParseThreshold(t *testing.T) {
	for _, tt := range []struct {
		text, canonical string
		value           float64
		unit            measure.Unit
	}{
		{"fsync.p99<10ms", "fsync.p99 < 10ms", .01, measure.Seconds},
		{" fsync.p99.9 <= 250 µs ", "fsync.p99.9 <= 250us", 250e-6, measure.Seconds},
		{"fsync.p999<2m", "fsync.p99.9 < 120s", 120, measure.Seconds},
		{"fsync.rate>=1000/s", "fsync.rate >= 1000/s", 1000, measure.PerSecond},
		{"backlog.value<1s", "backlog < 1s", 1, measure.Seconds},
		{"write_throughput>2.5MB/s", "write_throughput > 2.5MB/s", 2.5e6, measure.BytesPerSecond},
		{"catchup_memory<8gib", "catchup_memory < 8GiB", 8 << 30, measure.Bytes},
		{"write_iops>1.5x", "write_iops > 1.5x", 1.5, "x"},
		{"leaders_lost<=0", "leaders_lost <= 0", 0, ""},
		{"ratio<1%", "ratio < 0.01", .01, ""},
	} {
		got := mustParse(t, tt.text)
		if got.Text != tt.canonical || got.Value != tt.value || got.Unit != tt.unit {
			t.Errorf("%q: got %q, %v %s", tt.text, got.Text, got.Value, got.Unit)
		}
	}
}

func TestParseThresholdErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                           "expected METRIC.STAT<VALUE",
		"fsync.fdatasync p99 < 10ms": "expected METRIC.STAT<VALUE",
		"fsync.p99 < 1s, fsync < 2s": "expected METRIC.STAT<VALUE",
		"fsync.avg < 10ms":           "did you mean mean?",
		"fsync.p99 = 10ms":           "unknown operator",
		"fsync.p99 > 10ms":           "must be a maximum",
		"fsync.rate < 10/s":          "must be a minimum",
		"fsync.p99 <":                "invalid value",
		"fsync.p99 < -1ms":           "invalid value",
		"fsync.p99 < NaN":            "invalid value",
		"fsync.p99 < 10mz":           "did you mean ms?",
		"memory < 9000TiB":           "too large",
	} {
		if _, err := profiles.ParseThreshold(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestStatText(t *testing.T) {
	for _, text := range []string{"min", "mean", "max", "rate", "value", "p50", "p99", "p99.9", "p99.999", "p0.01", "p7", ""} {
		t.Run(text, func(t *testing.T) {
			var s profiles.Stat
			if err := s.UnmarshalText([]byte(text)); err != nil {
				t.Fatal(err)
			}
			if s.String() != text {
				t.Errorf("%q prints as %q", text, s)
			}
		})
	}
	for _, text := range []string{"p", "p-1", "p101", "p1e1", "p.5", "p5.", "P99", "quantile", " max"} {
		t.Run("rejects "+text, func(t *testing.T) {
			var s profiles.Stat
			if err := s.UnmarshalText([]byte(text)); err == nil {
				t.Errorf("%q parsed as %v, want an error", text, s)
			}
		})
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

func TestThresholdCheck(t *testing.T) {
	measured := []measure.Metric{{ID: "fsync", Unit: measure.Seconds}, {ID: "write_iops", Unit: measure.PerSecond, Scalar: true}}
	for text, want := range map[string]string{
		"fsync.p99 < 10ms":    "",
		"fsync.rate > 100":    "",
		"write_iops > 2x":     "",
		"fsnyc.p99 < 10ms":    "did you mean fsync?",
		"restart.max < 1s":    "expected one of fsync, write_iops",
		"fsync < 10ms":        "needs a statistic",
		"write_iops.max < 10": "is a single value",
		"fsync.p99 < 10":      "such as 10ms",
		"fsync.p99 < 2x":      "such as 10ms",
		"fsync.rate > 1MB/s":  "such as 1000/s",
	} {
		err := mustParse(t, text).Check(measured)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestOverride(t *testing.T) {
	warn := mustParse(t, "fsync.p99 < 10ms")
	warn.Level, warn.Rationale = profiles.LevelWarn, "from etcd"
	median := mustParse(t, "fsync.p50 < 1s")
	have := []profiles.Threshold{warn, median, mustParse(t, "fsync.p99 < 1s")}

	replacement := mustParse(t, "fsync.p99 < 5ms")
	got := profiles.Override(have, replacement)
	replacement.Rationale = warn.Rationale
	if diff := cmp.Diff([]profiles.Threshold{replacement, median}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	added := mustParse(t, "fsync.max < 5ms")
	if diff := cmp.Diff(append(have, added), profiles.Override(have, added)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestThresholdJSONRejectsModifiedFields(t *testing.T) {
	data, err := json.Marshal(mustParse(t, "fsync.p99 < 10ms"))
	if err != nil {
		t.Fatal(err)
	}
	for old, modified := range map[string]string{`"value":0.01`: `"value":1`, `"metric":"fsync"`: `"metric":"restart"`} {
		if err := json.Unmarshal([]byte(strings.Replace(string(data), old, modified, 1)), new(profiles.Threshold)); err == nil {
			t.Errorf("%s was accepted", modified)
		}
	}
}

func FuzzParseThreshold(f *testing.F) {
	for _, seed := range []string{"fsync.p99.9<10ms", "write_iops > 1x", "a.rate>=1.5/s", "m<1.5KiB", "\xff<"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		threshold, err := profiles.ParseThreshold(text)
		if err == nil && mustParse(t, threshold.Text) != threshold {
			t.Errorf("%q does not parse as %q does", threshold.Text, text)
		}
	})
}
