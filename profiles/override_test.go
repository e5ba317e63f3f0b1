package profiles_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/profiles"
)

var thresholdSteps = []profiles.Step{
	{Name: "fsync", Probe: "fsync", Set: map[string]string{"pattern": "append"}},
	{Name: "fsync-parallel", Probe: "fsync", Set: map[string]string{"pattern": "append"}},
	{Name: "block-write", Probe: "block-write", Set: map[string]string{"mode": "open"}},
	{Name: "raft-propose", Probe: "raft-propose", Set: map[string]string{"mode": "open"}},
	{Name: "recovery", Probe: "recovery"},
	{Name: "dir-sync", Probe: "dir-sync"},
}

// applyThreshold applies text to thresholds at level warn, and returns each resulting level and threshold.
func applyThreshold(t *testing.T, text string, have []string) ([]string, error) {
	t.Helper()
	var thresholds []profiles.Threshold
	for _, text := range have {
		th, err := profiles.ParseThreshold(text)
		if err != nil {
			t.Fatal(err)
		}
		th.Level = profiles.LevelWarn
		thresholds = append(thresholds, th)
	}
	threshold, err := profiles.ParseOverride(text)
	if err != nil {
		return nil, err
	}
	thresholds, err = threshold.Apply(thresholds, thresholdSteps)
	var all []string
	for _, th := range thresholds {
		all = append(all, string(th.Level)+" "+th.Text)
	}
	return all, err
}

func TestOverrideApply(t *testing.T) {
	for _, test := range []struct {
		text       string
		have, want []string
	}{
		{"fsync.p99<10ms", nil, []string{"fail fsync.fdatasync{step=fsync} p99 < 10ms"}},
		{" fsync.p99 <= 10 ms ", nil, []string{"fail fsync.fdatasync{step=fsync} p99 <= 10ms"}},
		{"publish_ack.p99.9<50ms", nil, []string{"fail raft-propose.ack{step=raft-propose} p99.9 < 50ms"}},
		{"publish_ack.p999<50ms", nil, []string{"fail raft-propose.ack{step=raft-propose} p99.9 < 50ms"}},
		{"dir_sync_fsync.max<1s", nil, []string{"fail dir-sync.fsync max < 1s"}},
		{"fsync_parallel.p50<5ms", nil, []string{"fail fsync.fdatasync{step=fsync-parallel} p50 < 5ms"}},
		{"write_throughput>100MB/s", []string{"fsync.throughput value > 10MB/s", "fsync.throughput value > 25MB/s"}, []string{"fail fsync.throughput value > 100MB/s"}},
		{"restart.max<3s", []string{"recovery.restart p50 < 1s"}, []string{"warn recovery.restart p50 < 1s", "fail recovery.restart max < 3s"}},
		{"block_write.max<5s", []string{"block-write.store{mode=open} max < 2s"}, []string{"fail block-write.store{step=block-write} max < 5s"}},
		{
			"fsync.max<5s",
			[]string{"fsync.fdatasync{pattern=append} max < 2s"},
			[]string{"fail fsync.fdatasync{step=fsync} max < 5s", "warn fsync.fdatasync{pattern=append,step=fsync-parallel} max < 2s"},
		},
		{"block-write.store{mode=open} max < 5s", []string{"block-write.store{mode=open} max < 2s"}, []string{"fail block-write.store{mode=open} max < 5s"}},
	} {
		got, err := applyThreshold(t, test.text, test.have)
		if diff := cmp.Diff(test.want, got); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", test.text, err, diff)
		}
	}
}

func TestOverrideErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                           "expected METRIC.STAT<VALUE",
		"fsync<10ms":                 "fsync needs a statistic",
		"fsync.p99":                  "missing operator",
		"fsync.p99<":                 "missing value",
		"fsync.p99=10ms":             "unknown operator",
		"fsync.avg<10ms":             "did you mean mean?",
		"fsinc.p99<10ms":             "did you mean fsync?",
		"write_throughput.p99>1MB/s": "is a single value",
		"last_checksum.p50<50ms":     "last_checksum is not measured; expected one of fsync, block_write,",
		"catchup.peak value < 1GiB":  "no step measures it",
	} {
		if _, err := applyThreshold(t, text, nil); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%q: %v, want one line with %q", text, err, want)
		}
	}
}
