package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// maxQuietLines is what the help of -q promises.
const maxQuietLines = 6

const bigWorkload = "--rate 40k --size 1500 --streams 12 --consumers 24 --fanout 2"

// requirementsText returns the output of plan --requirements with flags.
func requirementsText(t *testing.T, flags string) string {
	t.Helper()
	text, err := executeRoot(t, strings.Fields("plan --requirements "+flags)...)
	if err != nil {
		t.Fatalf("%s: %v", flags, err)
	}
	return text
}

var predictedAnswer = regexp.MustCompile(`(?s)(PASS|WARN|FAIL|INCONCLUSIVE) +Prediction: .*`)

// answerOf returns the text of a prediction from its verdict on.
func answerOf(t *testing.T, text string) string {
	t.Helper()
	answer := predictedAnswer.FindString(text)
	if answer == "" {
		t.Fatalf("no verdict:\n%s", text)
	}
	return answer
}

// The last screen of a terminal of 80×24 has the whole answer, and -q prints its beginning.
func TestRequirementsFitOneScreen(t *testing.T) {
	t.Setenv("COLUMNS", "80")
	const screenLines = 23 // above the prompt
	thresholdExpression := regexp.MustCompile(`[a-z]+[_.][\w.]+ ?[<>]=? ?\d`)
	for _, flags := range []string{
		"",
		bigWorkload + " --stream-config max_age=6h",
		"--rate 1200 --size 6KiB --streams 5 --consumers 20 --fanout 4 --stream-config max_bytes=400MiB",
		"--rate 5 --size 200 --streams 2 --consumers 3 --replicas 1 --stream-config max_age=30d",
		"--rate 80k --size 2KiB --streams 12 --consumers 24 --stored 1TiB",
		"--sync always",
		"--kind kv --keys 1000000 --replicas 1 --memory-limit 1GiB",
		"--kind kv --keys 1000000 --memory-limit 4GiB",
		"--kind workqueue",
		"--workload-from " + inRepository("docs/samples/orders.yaml") + " --rate 50 --sync default --cipher none",
		"--streams 1000 --consumers 2000 --stream-config max_bytes=1GiB",
		"--stream-config max_age=7d",
		clusterWorkload + " --servers 5 --growth 8%",
	} {
		text := requirementsText(t, flags)
		answer := answerOf(t, text)
		if lines := strings.Count(answer, "\n"); lines > screenLines {
			t.Errorf("%s: the answer takes %d lines:\n%s", flags, lines, text)
		}
		quiet := requirementsText(t, flags+" -q")
		headline := strings.Fields(answer)[:8] // the two may wrap differently
		if !slices.Equal(strings.Fields(quiet)[:8], headline) || strings.Count(quiet, "\n") > maxQuietLines {
			t.Errorf("%s: -q does not print just the answer:\n%s", flags, quiet)
		}
		if thresholdExpression.MatchString(answer) {
			t.Errorf("%s: the answer has a threshold in place of plain words:\n%s", flags, answer)
		}
	}
}

func TestRequirementsExplainThemselves(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		flags  string
		want   []string
		absent string
	}{
		{bigWorkload + " --stream-config max_age=6h", []string{
			"304 MB/s and 1,825 GiB, on each of 3 servers that hold all 12 streams",
			"290 MiB/s*", "1 MiB/s is 1.05 MB/s", "Allow 17,000 s for a start",
			"(wbt_lat_usec). Without that, the volume needs",
		}, "--threshold"},
		{"--rate 40k --size 1500 --streams 6 --consumers 24 --fanout 2 --stream-config max_age=6h -v", []string{
			"60 MB/s of messages cause 71.1 MB/s of writes and 62.6 MB/s of reads, at most 60% of what the volume delivers",
		}, "--threshold"},
		{bigWorkload + " --stream-config max_age=6h -v", []string{
			"When a server is replaced, a leader reads old blocks of 12 streams at once",
			"from a model", "25% margin", "growth", "run a check", "--instance-type",
		}, "--threshold"},
		{"--replicas 1 --streams 10", []string{"all 10 streams", "give its size with --servers"}, "Recovery"},
		{"--replicas 1 --streams 1", []string{"holds the stream"}, "--servers"},
		{"--stream-config max_age=1y", []string{"store less on each server"}, "failureThreshold"},
		{"--stored 100TiB --sync always", []string{"No listed cloud volume is large enough", "65,536 GiB"}, "fast enough"},
		{
			"--kind kv --keys 1000000 --rate 2k --memory-limit 512MiB --fail-on never",
			[]string{"No listed cloud volume of this size is fast enough: Azure Ultra Disk has at most 10,000 MB/s"},
			"large enough",
		},
		{"--kind kv --keys 1000000 --memory-limit 4GiB", []string{"gets and KV puts, which takes 4.0 GiB"}, "--memory-limit"},
		{"--io-semaphore 4 --consumers 600", []string{"latency of at most 1.32 ms", "set max_concurrent_io to 605", "AWS EBS io2"}, "upgrade"},
		{"--server-version 2.10.10 --consumers 600", []string{"semaphore of 4,", "upgrade to nats-server"}, "set max_concurrent_io"},
		{"--server-version 2.10.10 --io-semaphore 4096", []string{"2.10.10 has no max_concurrent_io"}, "Elections"},
		{"--threshold write_iops>10000 -v", []string{"(your threshold write_iops > 10000"}, "1 MiB/s is"},
	} {
		text := strings.Join(strings.Fields(requirementsText(t, tt.flags)), " ")
		for _, want := range tt.want {
			if !strings.Contains(text, want) {
				t.Errorf("%s: %q is missing:\n%s", tt.flags, want, text)
			}
		}
		if strings.Contains(text, tt.absent) {
			t.Errorf("%s: the report has %q:\n%s", tt.flags, tt.absent, text)
		}
	}
}
