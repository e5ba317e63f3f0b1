package results_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/results"
)

func TestFromLog(t *testing.T) {
	one, two := fullRun(t), runOf(t, nil)
	two.ID = "second"
	first, err := results.File{Check: one.Whole()}.EncodeLog()
	if err != nil {
		t.Fatal(err)
	}
	second, err := results.File{Check: two.Whole()}.EncodeLog()
	if err != nil {
		t.Fatal(err)
	}
	bench, err := results.File{Bench: benchRun()}.EncodeLog()
	if err != nil {
		t.Fatal(err)
	}
	text := string(first)
	truncated := text[:strings.Index(text, results.LogEnd)]
	tests := []struct {
		name, log string
		ids       []string // "" for a corrupt run
	}{
		{"among other lines", "a report\n\n" + text + "done\n", []string{one.ID}},
		{"two in a row", text + string(second), []string{one.ID, "second"}},
		{"with carriage returns", strings.ReplaceAll(text, "\n", "\r\n"), []string{one.ID}},
		{"in UTF-16", string(windowsEncodings(t, first)[1]), []string{one.ID}},
		{"with timestamps", prefixLines("2026-03-01T12:00:00.123456789Z ", text), []string{one.ID}},
		{"interleaved pods", interleaveLines(prefixLines("[pod/a-1/storebench] ", text), prefixLines("[pod/b-1/storebench] ", string(second))), []string{one.ID, "second"}},
		{"truncated", truncated, []string{""}},
		{"truncated, then complete", truncated + string(second), []string{"", "second"}},
		{"missing line", text[:len(results.LogBegin)+1] + text[len(results.LogBegin)+1+results.LogLineLength+1:], []string{""}},
		{"not a check", string(bench), []string{""}},
		{"none", "VERDICT  PASS\n-----BEGIN CERTIFICATE-----\n", nil},
		{"end marker only", results.LogEnd + "\n", nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			found, err := results.FromLog("log", strings.NewReader(test.log))
			if err != nil {
				t.Fatal(err)
			}
			var ids []string
			for _, c := range found {
				if (c.Err == nil) != (c.Run != nil) || c.Err != nil && !errors.Is(c.Err, results.ErrInvalidFile) {
					t.Errorf("run %v with error %v", c.Run, c.Err)
				}
				if c.Run == nil {
					ids = append(ids, "")
					continue
				}
				ids = append(ids, c.Run.Recording().ID)
			}
			if diff := cmp.Diff(test.ids, ids); diff != "" {
				t.Errorf("runs (-want +got):\n%s", diff)
			}
		})
	}
}

// prefixLines adds prefix to each line of text.
func prefixLines(prefix, text string) string {
	return prefix + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n"+prefix) + "\n"
}

// interleaveLines alternates the lines of a and b.
func interleaveLines(a, b string) string {
	left, right := strings.SplitAfter(a, "\n"), strings.SplitAfter(b, "\n")
	var out strings.Builder
	for i := range max(len(left), len(right)) {
		if i < len(left) {
			out.WriteString(left[i])
		}
		if i < len(right) {
			out.WriteString(right[i])
		}
	}
	return out.String()
}

func FuzzFromLog(f *testing.F) {
	text, err := results.File{Check: runOf(f, nil).Whole()}.EncodeLog()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Add([]byte(prefixLines("[pod/a/b] ", string(text))))
	f.Add([]byte(results.LogBegin + "\n" + results.LogBegin + "\n" + results.LogEnd))
	f.Fuzz(func(t *testing.T, data []byte) {
		found, err := results.FromLog("log", bytes.NewReader(data))
		if err != nil {
			return
		}
		for _, c := range found {
			if (c.Err == nil) == (c.Run == nil) {
				t.Errorf("run %v with error %v", c.Run, c.Err)
			}
		}
	})
}

func TestLogLimits(t *testing.T) {
	for want, log := range map[string]string{
		"more than 1,000 runs": strings.Repeat(results.LogBegin+"\n", 1001),
		"longer than 16MiB":    strings.Repeat("x", 16<<20+1),
	} {
		_, err := results.FromLog("pod.log", strings.NewReader(log))
		if !errors.Is(err, results.ErrLogTooLarge) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
