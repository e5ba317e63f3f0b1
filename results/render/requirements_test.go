package render

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"storebench/profiles"
)

func TestRequirementsReport(t *testing.T) {
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	p.Workload.Sync, p.Workload.Replicas, p.Workload.Stored = "always", 1, 100e9
	write := func(format string) string {
		var out strings.Builder
		if err := NewRequirements(p, 1<<30).Write(&out, format); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	for _, format := range []string{"text", "markdown", "html"} {
		got := strings.Join(strings.Fields(write(format)), " ")
		for _, want := range []string{"MB/s (for crash recovery)", "136 GiB (for store)", "fsync latency of at most", "hard disk: 12 ms", "instance type"} {
			if !strings.Contains(got, want) {
				t.Errorf("%s: %q is not in:\n%s", format, want, got)
			}
		}
	}
	for line := range strings.Lines(write("text")) {
		if line = strings.TrimSuffix(line, "\n"); utf8.RuneCountInString(line) > 80 {
			t.Errorf("line is wider than 80 columns: %q", line)
		}
	}
	var decoded Requirements
	if err := json.Unmarshal([]byte(write("json")), &decoded); err != nil {
		t.Fatal(err)
	}
	for _, need := range append(decoded.IOPS.Needs, decoded.Throughput.Needs...) {
		if purposeNames[need.Purpose] == "" || need.Threshold+purposeBases[need.Purpose] == "" {
			t.Errorf("%+v has no name or no basis", need)
		}
	}
	if decoded.Size.Required != 136<<30 {
		t.Errorf("the JSON has the size %+v, want 136 GiB", decoded.Size)
	}
}
