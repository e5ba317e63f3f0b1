package profiles_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"storebench/profiles"
	"storebench/results/measure"
)

func quantile(q float64) profiles.Stat {
	return profiles.Stat{Name: profiles.StatQuantile, Quantile: q}
}

// thresholdOf adds the fields that ParseThreshold always sets.
func thresholdOf(th profiles.Threshold, text string) profiles.Threshold {
	th.Level, th.Text = profiles.LevelFail, text
	return th
}

func TestParseThreshold(t *testing.T) {
	type labels = map[string]string
	type threshold = profiles.Threshold
	for _, tc := range []struct {
		name, text, canonical string
		want                  threshold
	}{
		{"milliseconds", "block-write p99 < 10ms", "",
			threshold{Probe: "block-write", Stat: quantile(.99), Op: "<", Value: .01, Unit: measure.Seconds}},
		{"metric and label", "block-write.store{mode=open} p99 < 10ms", "",
			threshold{Probe: "block-write", Metric: "store", Labels: labels{"mode": "open"}, Stat: quantile(.99), Op: "<", Value: .01, Unit: measure.Seconds}},
		{"labels are sorted", " block-write{ step = block-write-max , mode=closed } rate>1000 /s ", "block-write{mode=closed,step=block-write-max} rate > 1000/s",
			threshold{Probe: "block-write", Labels: labels{"step": "block-write-max", "mode": "closed"}, Stat: profiles.Stat{Name: "rate"}, Op: ">", Value: 1000, Unit: measure.PerSecond}},
		{"bytes per second", "fsync.throughput value > 50MB/s", "",
			threshold{Probe: "fsync", Metric: "throughput", Stat: profiles.Stat{Name: "value"}, Op: ">", Value: 50e6, Unit: measure.BytesPerSecond}},
		{"bytes", "catch-up.memory max <= 1.5gib", "catch-up.memory max <= 1.5GiB",
			threshold{Probe: "catch-up", Metric: "memory", Stat: profiles.Stat{Name: "max"}, Op: "<=", Value: 3 << 29, Unit: measure.Bytes}},
		{"count", "term-vote.groups_elected value >= 2000", "",
			threshold{Probe: "term-vote", Metric: "groups_elected", Stat: profiles.Stat{Name: "value"}, Op: ">=", Value: 2000}},
		{"percent", "cpu-steal mean < 1%", "cpu-steal mean < 0.01",
			threshold{Probe: "cpu-steal", Stat: profiles.Stat{Name: "mean"}, Op: "<", Value: .01}},
		{"microseconds in Latin-1", "a min<7µs", "a min < 7us",
			threshold{Probe: "a", Stat: profiles.Stat{Name: "min"}, Op: "<", Value: 7e-6, Unit: measure.Seconds}},
		{"microseconds in Greek", "a min<7μs", "a min < 7us",
			threshold{Probe: "a", Stat: profiles.Stat{Name: "min"}, Op: "<", Value: 7e-6, Unit: measure.Seconds}},
		{"nanoseconds", "a p50 < 250ns", "",
			threshold{Probe: "a", Stat: quantile(.5), Op: "<", Value: 250e-9, Unit: measure.Seconds}},
		{"minutes", "a max < 1.5m", "a max < 90s",
			threshold{Probe: "a", Stat: profiles.Stat{Name: "max"}, Op: "<", Value: 90, Unit: measure.Seconds}},
		{"hours", "a max < 2h", "a max < 7200s",
			threshold{Probe: "a", Stat: profiles.Stat{Name: "max"}, Op: "<", Value: 7200, Unit: measure.Seconds}},
		{"zero", "a max <= 0ms", "a max <= 0s",
			threshold{Probe: "a", Stat: profiles.Stat{Name: "max"}, Op: "<=", Unit: measure.Seconds}},
		{"quantile with a fraction", "a p99.99 < 1s", "",
			threshold{Probe: "a", Stat: quantile(.9999), Op: "<", Value: 1, Unit: measure.Seconds}},
		{"quantile with zeros", "a p099.90 < 1s", "a p99.9 < 1s",
			threshold{Probe: "a", Stat: quantile(.999), Op: "<", Value: 1, Unit: measure.Seconds}},
		{"small quantile", "a p0.5 < 1s", "",
			threshold{Probe: "a", Stat: quantile(.005), Op: "<", Value: 1, Unit: measure.Seconds}},
		{"wildcard", "term-vote.election{io-semaphore=40*,step=election-?torm} max < 4s", "",
			threshold{Probe: "term-vote", Metric: "election", Labels: labels{"io-semaphore": "40*", "step": "election-?torm"}, Stat: profiles.Stat{Name: "max"}, Op: "<", Value: 4, Unit: measure.Seconds}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			canonical := tc.canonical
			if canonical == "" {
				canonical = tc.text
			}
			got, err := profiles.ParseThreshold(tc.text)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(thresholdOf(tc.want, canonical), got); diff != "" {
				t.Error(diff)
			}
			again, err := profiles.ParseThreshold(got.String())
			if diff := cmp.Diff(got, again); err != nil || diff != "" {
				t.Errorf("%s reads back differently: %v %s", got, err, diff)
			}
		})
	}
}

func TestParseThresholdErrors(t *testing.T) {
	for _, tc := range []struct{ name, text, want string }{
		{"mistyped statistic", "block-write pp99 < 10ms", `
unknown statistic "pp99" (did you mean p99?)
  block-write pp99 < 10ms
              ^`},
		{"synonym of a statistic", "block-write avg < 10ms", `
unknown statistic "avg" (did you mean mean?)
  block-write avg < 10ms
              ^`},
		{"quantile 100", "block-write p100 < 10ms", `
percentile "p100" must be above 0 and below 100 (use min, max or a percentile such as p99.9)
  block-write p100 < 10ms
              ^`},
		{"quantile 0", "block-write p0 < 10ms", `
percentile "p0" must be above 0 and below 100 (use min, max or a percentile such as p99.9)
  block-write p0 < 10ms
              ^`},
		{"quantile that rounds to 100", "a p99.99999999999999999999 < 1s", `
percentile "p99.99999999999999999999" must be above 0 and below 100 (use min, max or a percentile such as p99.9)
  a p99.99999999999999999999 < 1s
    ^`},
		{"caret counts characters", "a{k=äöü} p99 < 10mz", `
unknown unit "mz" (did you mean ms?)
  a{k=äöü} p99 < 10mz
                   ^`},
		{"unit of the wrong case", "a p99 < 10MS", `
unknown unit "MS" (did you mean ms?)
  a p99 < 10MS
            ^`},
		{"unit of one letter", "a value > 64M", `
unknown unit "M" (expected ns, us, ms, s, m, h, B to TiB, /s, %, x (times the demand) or no unit)
  a value > 64M
              ^`},
		{"rate per minute", "a rate > 5/min", `
unknown unit "/min" (rates are per second, as in 1000/s or 50MB/s)
  a rate > 5/min
            ^`},
		{"rate in seconds", "a rate > 5ms", `
invalid unit for a rate (expected operations per second, such as 1000/s)
  a rate > 5ms
            ^`},
		{"minimum latency", "a p99 > 10ms", `
a latency threshold must be a maximum (use < or <=)
  a p99 > 10ms
        ^`},
		{"maximum rate", "a rate < 500/s", `
a rate threshold must be a minimum (use > or >=)
  a rate < 500/s
         ^`},
		{"reversed operator", "a p99 =< 10ms", `
unknown operator "=<" (did you mean <=?)
  a p99 =< 10ms
        ^`},
		{"equality", "a p99 == 10ms", `
unknown operator "==" (expected <, <=, > or >=)
  a p99 == 10ms
        ^`},
		{"Unicode operator", "a p99 ≤ 10ms", `
unknown operator "≤" (did you mean <=?)
  a p99 ≤ 10ms
        ^`},
		{"no operator", "a p99 10ms", `
missing operator (expected <, <=, > or >=)
  a p99 10ms
        ^`},
		{"no bound", "a p99 <", `
missing value (expected a number with a unit, such as 10ms, 64MiB, 1000/s or 1%)
  a p99 <
         ^`},
		{"negative bound", "a p99 < -10ms", `
negative value (must be 0 or more)
  a p99 < -10ms
          ^`},
		{"not a number", "a p99 < NaN", `
value is not finite (expected a number with a unit, such as 10ms, 64MiB, 1000/s or 1%)
  a p99 < NaN
          ^`},
		{"infinite", "a p99 < +Inf", `
value is not finite (expected a number with a unit, such as 10ms, 64MiB, 1000/s or 1%)
  a p99 < +Inf
          ^`},
		{"two dots", "a p99 < 1.2.3s", `
invalid number (expected a number with a unit, such as 10ms, 64MiB, 1000/s or 1%)
  a p99 < 1.2.3s
          ^`},
		{"too large", "a p99 < " + strings.Repeat("9", 30) + "s", `
value is too large (use a smaller number)
  a p99 < 999999999999999999999999999999s
          ^`},
		{"size too large", "a value < 9000TiB", `
value is too large (the maximum is 8192TiB)
  a value < 9000TiB
            ^`},
		{"two thresholds", "a p99 < 10ms, b p99 < 1s", `
unexpected text after the value (use one threshold per entry)
  a p99 < 10ms, b p99 < 1s
                ^`},
		{"empty", "", `
missing probe name (expected a threshold such as block-write.store{mode=open} p99 < 10ms)
  
  ^`},
		{"upper case", "Block p99 < 1s", `
missing probe name (expected a threshold such as block-write.store{mode=open} p99 < 10ms)
  Block p99 < 1s
  ^`},
		{"underscore in a probe", "block_write p99 < 1s", `
'_' in probe name (probe names are lower case with dashes, such as block-write)
  block_write p99 < 1s
       ^`},
		{"dash in a metric", "block-sync.store-between p99 < 1s", `
'-' in metric name (metric names are lower case with underscores, such as store_outside_sync)
  block-sync.store-between p99 < 1s
                  ^`},
		{"no metric", "block-sync. p99 < 1s", `
missing metric name after the dot (omit the dot for the probe's first metric)
  block-sync. p99 < 1s
             ^`},
		{"only a probe", "block-sync", `
missing statistic (expected min, mean, max, rate, value or a percentile such as p99)
  block-sync
            ^`},
		{"quoted value", `a{mode="open"} p99 < 1s`, `
quoted label value (remove the quotes)
  a{mode="open"} p99 < 1s
         ^`},
		{"label without a value", "a{mode=} p99 < 1s", `
label "mode" has no value (write mode=value, or mode=* for any)
  a{mode=} p99 < 1s
         ^`},
		{"label without =", "a{mode} p99 < 1s", `
label "mode" needs = and a value (write mode=value)
  a{mode} p99 < 1s
        ^`},
		{"no labels", "a{} p99 < 1s", `
missing label name (write labels as {mode=open,step=block-write})
  a{} p99 < 1s
    ^`},
		{"duplicate label", "a{b=1, b=2} p99 < 1s", `
duplicate label "b" (keep one)
  a{b=1, b=2} p99 < 1s
         ^`},
		{"unterminated labels", "a{b=1 p99 < 1s", `
unterminated labels (close them with })
  a{b=1 p99 < 1s
                ^`},
		{"unterminated pattern", "a{b=[1} p99 < 1s", `
unterminated pattern (close the [ or write \[)
  a{b=[1} p99 < 1s
      ^`},
		{"line break", "a\np99 < 1w", `
unknown unit "w" (expected ns, us, ms, s, m, h, B to TiB, /s, %, x (times the demand) or no unit)
  a p99 < 1w
           ^`},
		{"not UTF-8", "a p\xff99 < 1s", `
invalid UTF-8 (expected a threshold such as block-write.store{mode=open} p99 < 10ms)
  a p�99 < 1s
     ^`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got, err := profiles.ParseThreshold(tc.text)
			var parseErr *profiles.ThresholdError
			if !errors.As(err, &parseErr) {
				t.Fatalf("ParseThreshold(%q) = %v, %v, want a *ThresholdError", tc.text, got, err)
			}
			if diff := cmp.Diff(tc.want, "\n"+err.Error()); diff != "" {
				t.Error(diff)
			}
		})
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

func TestThresholdMatches(t *testing.T) {
	m := profiles.Subject{Step: "election-storm", Probe: "term-vote", Metric: "election",
		Labels: map[string]string{"io-semaphore": "4096", "role": "voter"}}
	for _, tc := range []struct {
		name, threshold string
		want            bool
	}{
		{"metric named", "term-vote.election max < 4s", true},
		{"metric omitted", "term-vote max < 4s", false},
		{"other metric", "term-vote.write max < 4s", false},
		{"other probe", "block-sync.storm max < 4s", false},
		{"label", "term-vote.election{io-semaphore=4096} max < 4s", true},
		{"other value", "term-vote.election{io-semaphore=6} max < 4s", false},
		{"one of two labels", "term-vote.election{io-semaphore=4096,role=candidate} max < 4s", false},
		{"absent label", "term-vote.election{cipher=*} max < 4s", false},
		{"wildcard", "term-vote.election{io-semaphore=4*} max < 4s", true},
		{"class", "term-vote.election{role=[uv]oter} max < 4s", true},
		{"step", "term-vote.election{step=election-storm} max < 4s", true},
		{"wildcard of a step", "term-vote.election{step=election-*} max < 4s", true},
		{"other step", "term-vote.election{step=term-vote} max < 4s", false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := mustParse(t, tc.threshold).Matches(m); got != tc.want {
				t.Errorf("%s: Matches() = %v, want %v", tc.threshold, got, tc.want)
			}
		})
	}
}

func TestThresholdCheckUnit(t *testing.T) {
	for _, tc := range []struct {
		threshold string
		metric    measure.Unit
		want      string // in the error; empty: none
	}{
		{"a p99 < 10ms", measure.Seconds, ""},
		{"a p99 < 10", measure.Seconds, "such as 10ms"},
		{"a p99 < 10MB", measure.Seconds, "such as 10ms"},
		{"a rate > 1000/s", measure.Seconds, ""},
		{"a rate > 1000", measure.Seconds, ""},
		{"a value > 50MB/s", measure.BytesPerSecond, ""},
		{"a value > 50MB", measure.BytesPerSecond, "such as 50MB/s"},
		{"a value > 50", measure.Bytes, "such as 64MiB"},
		{"a value > 50", measure.Count, ""},
		{"a value > 50s", measure.Count, "such as 1000"},
		{"a value > 50ms", measure.PerSecond, "such as 1000/s"},
	} {
		t.Run(tc.threshold+" of "+string(tc.metric), func(t *testing.T) {
			err := mustParse(t, tc.threshold).CheckUnit(tc.metric)
			if !errorMatches(err, tc.want) {
				t.Errorf("error = %v, want %q", err, tc.want)
			}
		})
	}
}

func TestThresholdEncoding(t *testing.T) {
	in := mustParse(t, "block-write.store{mode=open,step=b*} p99.9 <= 12.5ms")
	in.Level, in.Rationale = profiles.LevelWarn, "because: it breaks\nand stalls"
	for _, tc := range []struct {
		name      string
		marshal   func(any) ([]byte, error)
		unmarshal func([]byte, any) error
		want      string
	}{
		{"json", json.Marshal, json.Unmarshal, `{"level":"warn","rationale":"because: it breaks\nand stalls","probe":"block-write","metric":"store","labels":{"mode":"open","step":"b*"},"stat":"p99.9","op":"\u003c=","value":0.0125,"unit":"seconds","text":"block-write.store{mode=open,step=b*} p99.9 \u003c= 12.5ms"}`},
		{"yaml", yaml.Marshal, nil, "threshold: block-write.store{mode=open,step=b*} p99.9 <= 12.5ms\nlevel: warn\nrationale: |-\n    because: it breaks\n    and stalls\n"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			data, err := tc.marshal(in)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tc.want, string(data)); diff != "" {
				t.Error(diff)
			}
			if tc.unmarshal == nil { // only a whole profile is read
				return
			}
			var out profiles.Threshold
			if err := tc.unmarshal(data, &out); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(in, out); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestThresholdUnmarshalJSON(t *testing.T) {
	for _, tc := range []struct{ name, data, want string }{
		{"zero threshold", `{"level":"","rationale":"","probe":"","stat":"","op":"","value":0,"text":""}`, ""},
		{"null", `null`, ""},
		{"bound was changed", `{"probe":"a","stat":"p99","op":"<","value":9,"unit":"seconds","text":"a p99 < 1s"}`, "the result file was modified"},
		{"text is missing", `{"probe":"a","stat":"p99","op":"<","value":9}`, "missing probe name"},
		{"unknown statistic", `{"probe":"a","stat":"p9x","text":"a p99 < 1s"}`, "unknown statistic"},
		{"not an object", `[]`, "threshold:"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var th profiles.Threshold
			err := json.Unmarshal([]byte(tc.data), &th)
			if !errorMatches(err, tc.want) {
				t.Errorf("error = %v, want %q", err, tc.want)
			}
		})
	}
}

func FuzzParseThreshold(f *testing.F) {
	for _, s := range []string{
		"block-write.store{mode=open} p99 < 10ms", "a{b=c, d=[x]*} rate >= 1000/s", "a p99.9<=1.5GiB",
		"a value > 50MB/s", "a mean < 1%", "a max < 7µs", "a{", "a p100 < 1s", "", "a\xff", "a min < 0h",
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		th, err := profiles.ParseThreshold(text)
		if err != nil {
			var parseErr *profiles.ThresholdError
			if !errors.As(err, &parseErr) {
				t.Fatalf("ParseThreshold(%q): error %#v is not a ThresholdError", text, err)
			}
			if parseErr.Offset < 0 || parseErr.Offset > len(text) || parseErr.Error() == "" {
				t.Fatalf("ParseThreshold(%q): malformed error %#v", text, err)
			}
			return
		}
		again, err := profiles.ParseThreshold(th.String())
		if err != nil {
			t.Fatalf("%q prints as %q, which does not parse: %v", text, th, err)
		}
		if diff := cmp.Diff(th, again); diff != "" {
			t.Fatalf("%q does not read back: %s", text, diff)
		}
	})
}

// errorMatches reports whether err contains want, or is nil if want is empty.
func errorMatches(err error, want string) bool {
	if want == "" {
		return err == nil
	}
	return err != nil && strings.Contains(err.Error(), want)
}
