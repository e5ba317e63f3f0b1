package cli

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"storebench/internal/command"
	"storebench/internal/powercut"
	"storebench/internal/powercut/powercutcmd"
	"storebench/internal/report"
	"storebench/internal/results"
	"storebench/internal/testutil/runtest"
)

func TestByteOrderMarkChangesNoAnswer(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		args []string
		want string
	}{
		"bom-nats.conf":   {[]string{"plan", "--requirements", "--nats-config"}, "9,320 IOPS"},
		"bom-result.json": {[]string{"report"}, "WriteFullState behind a sync"},
	} {
		path := filepath.Join("testdata", "inputs", name)
		plain, hasMark := strings.CutPrefix(fileText(t, path), "\ufeff")
		if !hasMark {
			t.Fatalf("%s has lost its byte-order mark", name)
		}
		got, err := executeRoot(t, append(test.args, path)...)
		want, _ := executeRoot(t, append(test.args, tempFile(t, name, plain))...)
		if err != nil || got != want || !strings.Contains(got, test.want) {
			t.Errorf("%s: got %v and\n%s\nwant %q in\n%s", name, err, got, test.want, want)
		}
	}
}

// PowerShell saves what it redirects as UTF-16.
func TestPowercutLogIsDecoded(t *testing.T) {
	t.Parallel()
	line, err := powercut.Line{Test: "powercut-20261222T101500Z-1a2b"}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	saved, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(line)
	if err != nil {
		t.Fatal(err)
	}
	log, err := powercutcmd.ReadPowercutLogs(t.Context(), bytes.NewReader(saved), []string{"-"})
	if err != nil || len(log.Tests) != 1 || log.InvalidLines != 0 {
		t.Errorf("got %+v, %v; want one test and no invalid line", log, err)
	}
}

func TestLabelsAreNoWorkflowCommands(t *testing.T) {
	t.Setenv("GITHUB_ACTIONS", "true")
	const label = "a\n::add-mask::b ##[add-mask]c"
	line := regexp.MustCompile(`(?m)^\s*::add-mask|##\[`)
	run := runtest.Read(t, "testdata/runs/pass.json.zst")
	run.Labels = map[string]string{"class": label}
	for _, format := range report.CheckFormats {
		out, err := reportOn(t, results.File{Check: run.Whole()}, "-o", format)
		if err != nil || line.MatchString(out) {
			t.Errorf("%s: got %v, and the command %q", format, err, line.FindString(out))
		}
		if format != "json" {
			continue
		}
		file, err := results.Read(format, strings.NewReader(out))
		if err != nil || file.Recording().Labels["class"] != label {
			t.Errorf("the JSON has lost its label: %v", err)
		}
	}
}

// gateAfter returns the gate of a run with the given speed, after the runs in dir.
func gateAfter(t *testing.T, dir string, speed float64) *results.Gate {
	t.Helper()
	history, err := (&command.HistoryFlags{Dir: dir}).Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	run := runtest.Night(t, repositoryRoot, "gp3", 1000, speed)
	history.Apply(run.Whole(), nil)
	return run.Gate
}

// saveAsOtherUser saves a run in dir, as a file that nobody owns.
func saveAsOtherUser(t *testing.T, dir string, run *results.Run) {
	t.Helper()
	const nobody = 65534
	path := filepath.Join(dir, "other-"+run.ID+".json")
	if err := command.SaveRun(t.Context(), path, results.File{Check: run.Whole()}); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(path, nobody, nobody); err != nil || os.Geteuid() == nobody {
		t.Skip("only root can give a file to another user")
	}
}

func TestOtherUsersCannotDisplaceRuns(t *testing.T) {
	t.Parallel()
	for mode, wantGood := range map[fs.FileMode]int{0o777: 2, 0o777 | fs.ModeSticky: 1} {
		dir := t.TempDir()
		if err := os.Chmod(dir, mode); err != nil {
			t.Fatal(err)
		}
		saveNights(t, dir, 1)
		forged := runtest.Night(t, repositoryRoot, "gp3", 0, 1)
		forged.Gate = &results.Gate{Status: results.Fail, Changes: []results.Change{{Outcome: results.Regressed}}}
		saveAsOtherUser(t, dir, forged)
		// A new run of another user counts only where that user could also delete ours.
		saveAsOtherUser(t, dir, runtest.Night(t, repositoryRoot, "gp3", 24, 1))

		gate := gateAfter(t, dir, slowdown)
		if gate.Baseline.Good != wantGood || gate.Status == results.Pass {
			t.Errorf("%v: got %+v, want a regression from %d runs", mode, gate, wantGood)
		}
	}
}

func TestHistoryNamesSpecialFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	saveNights(t, dir, 1)
	if err := os.Symlink("/dev/zero", filepath.Join(dir, "ZERO.JSON")); err != nil {
		t.Skip(err)
	}
	if gate := gateAfter(t, dir, 1); gate.Baseline.Good != 1 || strings.Join(gate.Unreadable, " ") != "ZERO.JSON" {
		t.Errorf("got %+v, want one good run and one unreadable file", gate)
	}
}
