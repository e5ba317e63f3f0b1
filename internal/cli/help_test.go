package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// fullHelp returns the longest help that cmd has.
func fullHelp(t *testing.T, cmd *cobra.Command) string {
	t.Helper()
	flag := "--help"
	if cmd.Flags().Lookup(helpAllFlag) != nil {
		flag = "--help-all"
	}
	help, err := executeRoot(t, append(strings.Fields(cmd.CommandPath())[1:], flag)...)
	if err != nil || !strings.Contains(help, "Usage:") {
		t.Errorf("%s %s: %v\n%s", cmd.CommandPath(), flag, err, help)
	}
	return help
}

func TestHelpWidth(t *testing.T) {
	for _, cmd := range visibleCommands(newRoot()) {
		for line := range strings.SplitSeq(fullHelp(t, cmd), "\n") {
			if tooWide(line) {
				t.Errorf("%s: line over %d columns: %s", cmd.CommandPath(), helpWidth, line)
			}
		}
	}
}

func TestCheckHelpFitsTwoScreens(t *testing.T) {
	const screen = 24
	if help, _ := executeRoot(t, "check", "--help"); strings.Count(help, "\n") > 2*screen {
		t.Errorf("%d lines:\n%s", strings.Count(help, "\n"), help)
	}
}

func TestHelpShowsUsualFlags(t *testing.T) {
	for command, flags := range map[string]string{
		"check":     "--memory-limit --workload-from --sync --cipher --rehearse --concurrency --histogram --quiet",
		"plan":      "--memory-limit --growth --average-rate --volume-size --volume-iops --volume-throughput --instance-type",
		"report":    "--memory-limit --volume-type",
		"k8s check": "--memory-limit --storage-class --history",
	} {
		help, _ := executeRoot(t, strings.Fields(command+" --help")...)
		for flag := range strings.FieldsSeq(flags) {
			if !strings.Contains(help, flag) {
				t.Errorf("%s --help lacks %s:\n%s", command, flag, help)
			}
		}
	}
}

func TestHelpGroups(t *testing.T) {
	for _, command := range []string{"check", "plan"} {
		help, _ := executeRoot(t, command, "--help")
		rest := help
		for _, want := range []string{"Workload:", "--streams", "Server:", "max_concurrent_io",
			"Run:", "--duration", "Pass or fail:", "--threshold", "Output:", "--quiet", "--help-all"} {
			var found bool
			_, rest, found = strings.Cut(rest, want)
			if !found {
				t.Fatalf("%s --help lacks %q, or has it out of order:\n%s", command, want, help)
			}
		}
		if all, _ := executeRoot(t, command, "--help-all"); strings.Contains(help, "--erase-rate") || !strings.Contains(all, "--erase-rate") {
			t.Errorf("%s: --erase-rate must be listed under --help-all only", command)
		}
	}
}
