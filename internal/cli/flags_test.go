package cli

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/command"
)

func concurrencyList(text string) (values []int, _ error) {
	cmd := &cobra.Command{}
	command.AddListFlag(cmd, &values, "list", concurrency, "1,8", "")
	err := cmd.Flags().Set("list", text)
	return values, err
}

func TestPercentage(t *testing.T) {
	for text, want := range map[string]float64{"20%": .2, "0%": 0, "2.5%": .025, "150%": 1.5, "50 %": .5} {
		if got, err := command.Percentage(text); err != nil || *got != want {
			t.Errorf("percentage(%q) = %v, %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"20", "%", "-1%", "NaN%", "1e9%", "a%"} {
		if _, err := command.Percentage(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

// pflag's own numeric types would not read numbers as all other flags do.
func TestNumericFlagsUseOurParsers(t *testing.T) {
	numeric := regexp.MustCompile(`^(u?int|float|duration)`)
	for pending := []*cobra.Command{newRoot()}; len(pending) > 0; pending = pending[1:] {
		cmd := pending[0]
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if kind := f.Value.Type(); numeric.MatchString(kind) {
				t.Errorf("%s --%s has pflag's type %s; use addFlag", cmd.CommandPath(), f.Name, kind)
			}
		})
		pending = append(pending, cmd.Commands()...)
	}
}

// printed returns a parser that prints the value of parse.
func printed[T any](parse command.Parser[T]) command.Parser[string] {
	return func(text string) (string, error) {
		value, err := parse(text)
		if err != nil {
			return "", err
		}
		return fmt.Sprint(value), nil
	}
}

func TestFlagNotation(t *testing.T) {
	for _, test := range []struct {
		parse command.Parser[string]
		want  map[string]string // empty for an error
	}{
		{printed(messageRate), map[string]string{
			"5k": "5000", "1.5M": "1.5e+06", "10,000": "10000", "10_000": "10000", "5000/s": "5000", "5k msg/s": "5000", "0.5": "0.5",
			"1,5": "", "0": "", "-1": "", "5G": "", "5m": "", "NaN": "",
		}},
		{printed(command.ByteSize), map[string]string{
			"512": "512B", "1kb": "1KB", "1K": "1KB", "2KiB": "2KiB", "1 MiB": "1MiB", "9GB": "9GB", "24Gi": "24GiB", "1,024": "1KiB",
			"0": "", "2km": "", "200Gb": "", "1Mib": "", "1.5": "", "": "",
		}},
		{printed(command.StorageSize), map[string]string{"500B": "500B", "1k": "1KB", "1000000": "1MB", "500": "", "999,999": ""}},
		{printed(command.ParseDuration), map[string]string{"90": "1m30s", "1.5": "1.5s", "5m": "5m0s", "5 min": "5m0s", "200ms": "200ms", "soon": "", "inf": "", "": ""}},
		{printed(concurrencyList), map[string]string{"1,8,64": "[1 8 64]", "8, 128": "[8 128]", "1k": "[1000]", "1,024": "", "1,": "", "1.5": ""}},
		{printed(semaphoreSize), map[string]string{"4096": "4096", "2.12.4": "", "3": "", "9000": ""}},
	} {
		for text, want := range test.want {
			if got, err := test.parse(text); got != want || (err != nil) != (want == "") {
				t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
			}
		}
	}
}

// TestBadInput checks that a bad value gets one line with the flag and the accepted values,
// exits 2, and writes nothing.
func TestBadInput(t *testing.T) {
	for line, want := range map[string]string{
		"check --rate fast":                        "such as 5000, 5k",
		"check --rate 5.000":                       "write 5000 or 5",
		"check --get-rate 1.234":                   "write 1234 or 1.2340",
		"check --consumers 2.000":                  "write 2000 or 2",
		"check --fanout 1.000":                     "write 1000 or 1",
		"check --size 2Kb":                         "write KB for bytes",
		"check --stored 1.500GB":                   "write 1500GB or 1.5GB",
		"check --stream-config max_bytes=10Gb":     "write GB for bytes",
		"check --min-free 5.000%":                  "write 5000% or 5%",
		"check --duration 3.600":                   "write 3600s or 3.6s",
		"check --sync 1.500ms":                     "write 1500ms or 1.5ms",
		"check --threshold write_iops>3.000":       "write 3000 or 3",
		"check --threshold write_throughput>1Gb/s": "write GB for bytes",
		"simulate --burst-balance 1.000":           "write 1000 or 1",
		"simulate --volume-size 1.000GiB":          "write 1000GiB or 1GiB",
		"simulate --interval 1.000ms":              "write 1000ms or 1ms",
		"check --size 2km":                         "such as 512, 2KiB",
		"check --size 10GiB":                       "at most 8MiB",
		"plan --size 9MiB":                         "at most 8MiB",
		"bench --size 1KiB,9MiB":                   "at most 8MiB",
		"check --streams 0":                        "from 1 to",
		"check --consumers -1":                     "from 0 to",
		"check --replicas 7":                       "from 1 to 5",
		"check --stored lots":                      "expected a size",
		"check --stored 500":                       "needs a unit, as in 500GiB",
		"check --stream-config max_bytes=10":       "max_bytes: the size needs a unit",
		"check --memory-limit 512":                 "needs a unit",
		"check --max-footprint 1,024":              "needs a unit",
		"check --min-free 5":                       "needs a unit",
		"check --kind work":                        `did you mean "workqueue"?`,
		"check --duration soon":                    "such as 90, 90s",
		"check --duration 1":                       "at least 3s",
		"check --cipher rot13":                     "none, chacha or aes",
		"check --sync never":                       "default, always, or a duration",
		"check --compression zip":                  "none or s2",
		"check --io-semaphore 2":                   "from 4 to 8,192",
		"bench --io-semaphore 4,096":               "list",
		"check --io-semaphore 4,16":                "a whole number",
		"check --concurrency 4,16":                 "a whole number",
		"check --concurrency many":                 "from 1 to 1,024",
		"check --server-version latest":            "such as 2.12",
		"check --profile rafts":                    "quick",
		"check --probe fsinc":                      "expected one of",
		"check --skip fsinc":                       "expected one of",
		"check --threshold fsync":                  "METRIC.STAT<VALUE",
		"check --threshold fsync.p99<10":           "such as 10ms",
		"check --threshold catchup_time.max<1m":    "no step of profile raft measures",
		"check --fail-on error":                    "fail, warn or never",
		"check --fail-on-regression 20":            "such as 20%",
		"check --max-footprint 1GiB":               "only to a running cluster",
		"bench --probe fsinc":                      "expected one of",
		"check --fail-fast=maybe":                  "true or false",
		"check --min-free some":                    "such as 1GiB",
		"check --get-rate many":                    "expected gets/s",
		"check --min-free 100%":                    "between 0% and 100%",
		"check --probe=":                           "empty value",
		"check --skip-if-exists=":                  "empty value",
		"simulate --fault flsuh":                   "storebench simulate --help",
		"simulate --fault iops --fault stall":      "iops",
		"check --label novalue":                    "KEY=VALUE",
		"check --threshold fsync.pp99<5ms":         "did you mean p99?",
		"check --fail-on-regression 20%":           "--history",
		"bench --threshold fsync.p99<10ms":         "storebench bench --help",
		"bench --io-semaphore 4,16 --probe fsync":  "has no effect",
		"bench --concurrency 4 --probe workload":   "has no effect",
		"plan --history runs":                      "storebench plan --help",
		"plan --duration 5m --requirements":        "measures nothing",
		"check --threshold dir_sync_fsinc.max<1s":  "unknown metric",
	} {
		t.Run(line, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("XDG_STATE_HOME", dir)
			args := strings.Fields(line)
			out, err := executeRoot(t, append(args, dir)...)
			flag, _, _ := strings.Cut(args[1], "=")
			text := command.ErrorText(err)
			if flag == "--threshold" { // one that no step measures has the same error in a profile
				flag = "threshold"
			}
			explained := strings.Contains(text, flag) && strings.Contains(text, want)
			if command.ExitCode(err) != command.ExitUsage || strings.Contains(text, "\n") || !explained {
				t.Errorf("exit code %d, %q; want 2 and one line with %s and %q", command.ExitCode(err), text, flag, want)
			}
			if entries, _ := os.ReadDir(dir); len(entries) > 0 || out != "" {
				t.Errorf("wrote %v and %q", entries, out)
			}
		})
	}
}

func TestUnknownFlagHints(t *testing.T) {
	for args, want := range map[string]string{
		"check --rat 5":         `"--rate"?`,
		"check --consumer=5":    `"--consumers"?`,
		"check -s host":         `"check nats://HOST"?`,
		"plan --server host":    `"--workload-from nats://HOST"?`,
		"check --max-age 1h":    "--stream-config max_age=7d",
		"plan --retention work": "--kind workqueue",
		"report --max-age 1h":   "--max-age (see:",
		"check -rate 5":         `"--rate"?`,
		"check -size=5":         `"--size"?`,
		"check -shost":          `"check nats://HOST"?`,
		"check --zebra":         "--zebra (see:",
	} {
		_, err := executeRoot(t, strings.Fields(args)...)
		if command.ExitCode(err) != command.ExitUsage || !strings.Contains(command.ErrorText(err), want) {
			t.Errorf("%s: %v, want %s", args, err, want)
		}
	}
}

func TestHintsForGuessedFlags(t *testing.T) {
	for flag, want := range map[string]string{
		"--encrypt":       "--cipher",
		"--numjobs":       "--concurrency",
		"--iodepth":       "--concurrency",
		"--runtime":       "--duration",
		"--quick":         "--profile quick",
		"--storage-class": "k8s check --storage-class",
	} {
		_, err := executeRoot(t, "check", flag)
		if command.ExitCode(err) != command.ExitUsage || !strings.Contains(command.ErrorText(err), want) {
			t.Errorf("%s: %v, want a hint with %s", flag, err, want)
		}
	}
}

func TestFlagHintsParse(t *testing.T) {
	for name, ours := range command.FlagHints {
		if err := newCheck().ParseFlags([]string{"--" + ours.Flag, ours.Value}); err != nil {
			t.Errorf("the hint for --%s: %v", name, err)
		}
	}
}
