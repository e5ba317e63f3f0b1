package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"storebench/internal/doctor"
	"storebench/internal/doctor/logs"
)

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"2h": "2026-11-22T10:00:00Z", "2026-11-22 06:30": "2026-11-22T06:30:00Z", "2026-11-22T07:30:00+01:00": "2026-11-22T06:30:00Z",
	} {
		at, err := parseTime(text, now)
		if err != nil || at.UTC().Format(time.RFC3339) != want {
			t.Errorf("%s: %v, %v", text, at, err)
		}
	}
	for _, text := range []string{"yesterday", "-2h", "25:00"} {
		if _, err := parseTime(text, now); err == nil {
			t.Errorf("%q is taken", text)
		}
	}
	if _, err := newLogFilter("1h", "2h", "", now); exitCode(err) != exitUsage {
		t.Errorf("an end before the beginning: %v", err)
	}
	if _, err := newLogFilter("", "", "[", now); exitCode(err) != exitUsage {
		t.Errorf("a broken pattern: %v", err)
	}
}

const slowLine = "[7] 2026/11/22 06:31:00.123456 [WRN] Filestore [S] WriteFullState took 1m6.1s (73 bytes)\n"

// TestPacked reads a log in every packing, by what is in the file and not by its name.
func TestPacked(t *testing.T) {
	var zipped, zstded bytes.Buffer
	gz := gzip.NewWriter(&zipped)
	zs, err := zstd.NewWriter(&zstded)
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range []io.WriteCloser{gz, zs} {
		_, err := io.WriteString(w, slowLine)
		if err := errors.Join(err, w.Close()); err != nil {
			t.Fatal(err)
		}
	}
	for name, data := range map[string][]byte{"plain": []byte(slowLine), "gzip": zipped.Bytes(), "zstd": zstded.Bytes()} {
		file := filepath.Join(t.TempDir(), "n0.log")
		if err := os.WriteFile(file, data, 0o600); err != nil {
			t.Fatal(err)
		}
		var logs logs.Lines
		if err := doctor.ReadLogs(context.Background(), &logs, []string{file}, nil); err != nil {
			t.Fatal(err)
		}
		if d := logs.Diagnose(); len(d.Findings) != 1 || d.Findings[0].Name != "slow-storage" {
			t.Errorf("%s: %+v", name, d.Findings)
		}
	}
	if err := doctor.ReadLogs(context.Background(), &logs.Lines{}, []string{"-"}, bytes.NewReader(zipped.Bytes()[:20])); exitCode(err) != exitTool || !strings.Contains(err.Error(), "its end is missing: copy it again") {
		t.Errorf("a log that is cut: %v", err)
	}
}

// TestBadLogs: what is no log is refused with a line of it; a log with bad lines is
// read, and they are counted.
func TestBadLogs(t *testing.T) {
	for name, text := range map[string]string{
		"binary": "\x7fELF\x00\x01\n\x00\xff", "NUL": strings.Repeat("\x00", 5000), "another program": "GET / 200\n", "one long line": strings.Repeat("x", 3<<20),
		"empty": "", "blank": "\n\n",
	} {
		err := doctor.ReadLogs(context.Background(), &logs.Lines{}, []string{"-"}, strings.NewReader(text))
		if exitCode(err) != exitUsage || strings.ContainsAny(err.Error(), "\x00\x7f") || len(err.Error()) > 1000 {
			t.Errorf("%s: %v", name, err)
		}
	}
	var logs logs.Lines
	text := "\x00\xff\n" + strings.Repeat("y", 2<<20) + "\n" + slowLine
	if err := doctor.ReadLogs(context.Background(), &logs, []string{"-"}, strings.NewReader(text)); err != nil {
		t.Fatal(err)
	}
	if d := logs.Diagnose(); d.Foreign != 2 || d.Lines != 3 || len(d.Findings) != 1 {
		t.Errorf("%+v", d)
	}
}

// TestLogsInterrupted: a pipe that stays open does not keep the program from ending.
func TestLogsInterrupted(t *testing.T) {
	open, writer := io.Pipe()
	defer writer.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := doctor.ReadLogs(ctx, &logs.Lines{}, []string{"-"}, open); exitCode(err) != exitInterrupted {
		t.Errorf("%v, want the exit code of an interrupted run", err)
	}
}
