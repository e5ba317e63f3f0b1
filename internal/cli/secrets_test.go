package cli

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/command"
)

// A new flag that takes an address or a secret must be added to the lists in package cmderr.
func TestFlagsWithSecretsAreKnown(t *testing.T) {
	takesSecret := regexp.MustCompile("`(SOURCE|URL|ADDRESS|HOST|PASSWORD|TOKEN)`")
	commands := []*cobra.Command{newRoot()}
	for len(commands) > 0 {
		cmd := commands[0]
		commands = append(commands[1:], cmd.Commands()...)
		cmd.Flags().VisitAll(func(flag *pflag.Flag) {
			got := command.CommandLine([]string{"--" + flag.Name, canary + "@host"})
			if takesSecret.MatchString(flag.Usage) && strings.Contains(got, canary) {
				t.Errorf("%s records %s", cmd.CommandPath(), got)
			}
		})
	}
}

// Progress lines and errors go to the process's own stderr, so this test starts one.
func TestSourceOfWorkloadIsPrintedWithoutSecrets(t *testing.T) {
	s := startServerWithSecrets(t)
	for _, source := range []string{
		s.Monitor + "/missing?token=" + canary, canary + "@" + s.Monitor + "/missing#" + canary,
		"localhost/jsz?token=" + canary, "localhost?" + canary,
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "profiles", "show", "raft", "--workload-from", source)
		out, err := cmd.CombinedOutput()
		if err == nil || strings.Contains(string(out), canary) {
			t.Errorf("%s: want an error without the secret, got %v:\n%s", source, err, out)
		}
	}
}

func TestSecretInASavedCommandIsNotReported(t *testing.T) {
	file, err := command.ReadResult(t.Context(), "testdata/runs/pass.json.zst")
	if err != nil {
		t.Fatal(err)
	}
	file.Recording().Command = "storebench check /data --workload-from 'h:8222/jsz?token=" + canary + "'"
	data, err := file.Encode()
	if err != nil {
		t.Fatal(err)
	}
	path := tempFile(t, "run.json", string(data))
	for _, format := range []string{"markdown", "html", "json"} {
		out, _ := executeRoot(t, "report", path, "-o", format) // the error is the verdict
		if strings.Contains(out, canary) || !strings.Contains(out, "h:8222/jsz?…") {
			t.Errorf("%s has the secret, or lacks the address", format)
		}
	}
}
