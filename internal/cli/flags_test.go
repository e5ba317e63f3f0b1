package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestFlagNotation(t *testing.T) {
	for _, test := range []struct {
		normalize normalizer
		want      map[string]string // empty for an error
	}{
		{messageRate, map[string]string{
			"5k": "5000", "1.5M": "1500000", "10,000": "10000", "10_000": "10000", "5000/s": "5000", "5k msg/s": "5000", "0.5": "0.5",
			"1,5": "", "0": "", "-1": "", "5G": "", "5m": "", "NaN": "",
		}},
		{byteSize, map[string]string{
			"512": "512B", "1kb": "1KB", "1K": "1KB", "2KiB": "2KiB", "1 MiB": "1MiB", "9GB": "9GB", "24Gi": "24GiB", "1,024": "1KiB",
			"0": "", "2km": "", "200Gb": "", "1Mib": "", "1.5": "", "": "",
		}},
		{duration, map[string]string{"90": "90s", "1.5": "1.5s", "5m": "5m", "5 min": "5m", "200ms": "200ms", "soon": "", "inf": "", "": ""}},
		{listOf(count(1, 1024), "1,8"), map[string]string{"1,8,64": "1,8,64", "8, 128": "8,128", "1k": "1000", "1,024": "", "1,": "", "1.5": ""}},
		{semaphoreSize, map[string]string{"4096": "4096", "2.12.4": "2.12.4", "3": "", "9000": ""}},
	} {
		for text, want := range test.want {
			if got, err := test.normalize(text); got != want || (err != nil) != (want == "") {
				t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
			}
		}
	}
}

// TestBadInput checks that a bad value gets one line with the flag and the accepted values,
// exits 2, and writes nothing.
func TestBadInput(t *testing.T) {
	for line, want := range map[string]string{
		"check --rate fast":          "such as 5000, 5k",
		"check --size 2km":           "such as 512, 2KiB",
		"check --size 10GiB":         "at most 64MiB",
		"check --streams 0":          "1 or more",
		"check --consumers -1":       "0 or more",
		"check --replicas 7":         "from 1 to 5",
		"check --stored lots":        "expected a size",
		"check --duration soon":      "such as 90, 90s",
		"check --duration 1":         "at least 3s",
		"check --cipher rot13":       "none, chacha or aes",
		"check --sync never":         "default, always, or a duration",
		"check --compression zip":    "none or s2",
		"check --io-semaphore 2":     "from 4 to 8192",
		"check --io-semaphore 4,096": "list",
		"check --concurrency many":   "from 1 to 1024",
		"check --concurrency 1 --profile incident-slow-storage": "lower --streams or select --probe fsync",
		"check --server-version latest":                         "such as 2.12",
		"check --profile rafts":                                 "quick",
		"check --probe fsinc":                                   "expected one of",
		"check --skip fsinc":                                    "expected one of",
		"check --threshold fsync":                               "METRIC.STAT<VALUE",
		"check --threshold fsync.p99<10":                        "such as 10ms",
		"check --threshold catchup_time.max<1m":                 "is not measured; expected one of",
		"check --fail-on error":                                 "fail or warn",
		"check --fail-fast=maybe":                               "true or false",
		"check --min-free some":                                 "such as 1GiB",
		"check --memory-limit 8GiB":                             "incident-catchup",
		"check --min-free 100%":                                 "between 0% and 100%",
		"check --probe=":                                        "expected a probe",
		"check --skip-if-exists=":                               "empty value",
		"simulate --fault flsuh":                                "storebench simulate --help",
		"simulate --fault iops --fault stall":                   "iops",
		"check --set block-write":                               "PROBE.PARAMETER=VALUE",
		"check --label novalue":                                 "KEY=VALUE",
		"check --threshold fsync.pp99<5ms":                      "did you mean p99?",
		"check --fail-on-regression 20%":                        "--baseline",
		"bench --threshold fsync.p99<10ms":                      "storebench check",
		"bench --io-semaphore 4,16 --probe fsync":               "has no effect",
		"bench --concurrency 4 --probe workload":                "has no effect",
		"bench --vary concurrency":                              "NAME=VALUE",
		"plan --baseline old.json":                              "storebench check",
		"plan --concurrency 1 --profile incident-slow-storage":  "lower --streams",
		"plan --probe fsync --requirements":                     "measures nothing",
		"check --threshold dir_sync_fsinc.max<1s":               "is not measured",
	} {
		t.Run(line, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("XDG_STATE_HOME", dir)
			args := strings.Fields(line)
			out, err := executeRoot(t, append(args, dir)...)
			flag, _, _ := strings.Cut(args[1], "=")
			text := errorText(err)
			explained := strings.Contains(text, flag) && strings.Contains(text, want)
			if exitCode(err) != exitUsage || strings.Contains(text, "\n") || !explained {
				t.Errorf("exit code %d, %q; want 2 and one line with %s and %q", exitCode(err), text, flag, want)
			}
			if entries, _ := os.ReadDir(dir); len(entries) > 0 || out != "" {
				t.Errorf("wrote %v and %q", entries, out)
			}
		})
	}
}

func TestHelpWidth(t *testing.T) {
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		flag := "--help"
		if cmd.Flags().Lookup(helpAllFlag) != nil {
			flag = "--help-all"
		}
		help, err := executeRoot(t, append(strings.Fields(cmd.CommandPath())[1:], flag)...)
		if err != nil || !strings.Contains(help, "Usage:") {
			t.Errorf("%s %s: %v\n%s", cmd.CommandPath(), flag, err, help)
		}
		for line := range strings.SplitSeq(help, "\n") {
			if tooWide(line) {
				t.Errorf("%s: line over %d columns: %s", cmd.CommandPath(), helpWidth, line)
			}
		}
		for _, sub := range cmd.Commands() {
			if !sub.Hidden {
				visit(sub)
			}
		}
	}
	visit(newRoot())
}

func TestHelpGroups(t *testing.T) {
	for _, command := range []string{"check", "plan"} {
		help, _ := executeRoot(t, command, "--help")
		rest := help
		for _, want := range []string{"Workload:", "--streams", "Server:", "max_concurrent_io", "Run:", "--probe", "Gate:", "--threshold", "Output:", "--help-all"} {
			var found bool
			if _, rest, found = strings.Cut(rest, want); !found {
				t.Fatalf("%s --help lacks %q, or has it out of order:\n%s", command, want, help)
			}
		}
		if all, _ := executeRoot(t, command, "--help-all"); strings.Contains(help, "--erase-rate") || !strings.Contains(all, "--erase-rate") {
			t.Errorf("%s: --erase-rate must be listed under --help-all only", command)
		}
	}
}
