package cli

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"storebench/internal/command"
	"storebench/internal/testutil/runtest"
)

// A job of k8s manifests without a run in the logs is named, and prevents a pass.
func TestCollectMissingJobs(t *testing.T) {
	t.Parallel()
	tests := []struct {
		flags   string
		ran     int // the number of jobs with a log
		missing []string
		code    int
	}{
		{"--storage-class a", 1, nil, 0},
		{"--storage-class a,b", 2, nil, 0},
		{"--storage-class a,b -- --label node=n", 2, nil, 0},
		{"--storage-class a,b,c", 2, []string{"c"}, command.ExitInconclusive},
		{"--storage-class a,b --node n --zone z", 3, []string{"b z"}, command.ExitInconclusive},
	}
	file := runtest.ReadFile(t, "testdata/runs/pass.json.zst")
	for _, test := range tests {
		args := []string{"k8s", "collect", "--json", "--dir", t.TempDir()}
		for i, pod := range manifestPods(t, strings.Fields(test.flags)...)[:test.ran] {
			file.Recording().ID = fmt.Sprint("run", i)
			file.Recording().Labels = podCheckFlags(t, pod).labels
			log, err := file.EncodeLog()
			if err != nil {
				t.Fatal(err)
			}
			args = append(args, tempFile(t, "pod.log", string(log)))
		}
		out, err := executeRoot(t, args...)
		var report struct {
			Candidates []struct{ Name, Reason string }
		}
		if json.Unmarshal([]byte(out), &report) != nil {
			t.Fatalf("%s: error %v, output %q", test.flags, err, out)
		}
		var missing []string
		for _, c := range report.Candidates {
			if c.Reason != "" {
				missing = append(missing, c.Name)
			}
		}
		if command.ExitCode(err) != test.code || !slices.Equal(missing, test.missing) {
			t.Errorf("%s: exit code %d, missing %q; want %d, %q", test.flags, command.ExitCode(err), missing, test.code, test.missing)
		}
	}
}
