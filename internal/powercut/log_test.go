package powercut

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func encodeLines(t testing.TB, all ...Line) []byte {
	t.Helper()
	var log []byte
	for _, l := range all {
		text, err := l.Encode()
		if err != nil {
			t.Fatal(err)
		}
		log = append(log, text...)
	}
	return log
}

func readLog(t testing.TB, text []byte) Log {
	t.Helper()
	var l Log
	if err := l.Read(bytes.NewReader(text)); err != nil {
		t.Fatal(err)
	}
	return l
}

// twoTests is a log of two tests.
var twoTests = []Line{
	{Test: "a", Begin: &Begin{Version: "1", BootID: "b1"}},
	{Test: "a", At: 0.5, Durable: map[string]uint64{"append": 3, "rename": 1}},
	{Test: "a", At: 0.6, Durable: map[string]uint64{"append": 12345}, Written: map[string]uint64{"stream-default": 7}},
	{Test: "b", Begin: &Begin{Version: "1", BootID: "b2"}},
	{Test: "b", At: 1.5, Durable: map[string]uint64{"append": 2}},
	{Test: "b", At: 2, End: "Ctrl-C"},
}

func TestLog(t *testing.T) {
	text := encodeLines(t, twoTests...)
	all := strings.SplitAfter(string(text), "\n")
	want := readLog(t, text)
	if len(want.Tests) != 2 || want.InvalidLines != 0 {
		t.Fatalf("Read() = %+v, want 2 tests and no invalid lines", want)
	}
	a, b := want.Tests[0], want.Tests[1]
	if diff := cmp.Diff(History{{0.5, 3}, {0.6, 12345}}, a.Durable["append"]); diff != "" || a.Begin.BootID != "b1" || a.Last != 0.6 {
		t.Errorf("first test %+v (-want +got):\n%s", a, diff)
	}
	if b.End != "Ctrl-C" || b.Durable["append"].newest().N != 2 {
		t.Errorf("second test %+v", b)
	}
	for _, tt := range []struct {
		name, text string
		invalid    int
	}{
		{"CRLF line endings", strings.ReplaceAll(string(text), "\n", "\r\n"), 0},
		{"duplicate lines", string(text) + string(text), 0},
		{"login banner", "Welcome to other!\n\n" + string(text), 1},
		{"overlong line", strings.Repeat("x", 3*maxLine) + "\n" + string(text), 3},
		{"out of order", all[0] + all[2] + all[1] + strings.Join(all[3:], ""), 0},
	} {
		got := readLog(t, []byte(tt.text))
		if got.InvalidLines != tt.invalid {
			t.Errorf("%s: %d invalid lines, want %d", tt.name, got.InvalidLines, tt.invalid)
		}
		for i, test := range want.Tests {
			if diff := cmp.Diff(test.Durable["append"].newest(), got.Tests[i].Durable["append"].newest()); diff != "" {
				t.Errorf("%s: (-want +got):\n%s", tt.name, diff)
			}
		}
	}
}

// FuzzLogTruncated checks that no truncation or splice of a log acknowledges more than the original.
func FuzzLogTruncated(f *testing.F) {
	text := encodeLines(f, twoTests...)
	whole := readLog(f, text)
	f.Add(0, 10, 20, []byte(nil))
	f.Add(0, 250, 251, []byte("\n"))
	f.Add(100, 260, 300, []byte("9"))
	f.Fuzz(func(t *testing.T, from, hole, on int, between []byte) {
		clip := func(n int) int { return min(max(n, 0), len(text)) }
		from, hole, on = clip(from), clip(hole), clip(on)
		part := bytes.Join([][]byte{text[min(from, hole):hole], text[on:]}, between)
		for _, got := range readLog(t, part).Tests {
			for _, test := range whole.Tests {
				for kind, h := range got.Durable {
					if got.ID == test.ID && h.newest().N > test.Durable[kind].newest().N {
						t.Errorf("%s: %d %s operations acknowledged, want at most %d", got.ID, h.newest().N, kind, test.Durable[kind].newest().N)
					}
				}
			}
		}
	})
}

func FuzzLog(f *testing.F) {
	f.Add(encodeLines(f, twoTests...))
	f.Add([]byte("00000000 \n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, test := range readLog(t, text).Tests {
			if test.ID == "" {
				t.Error("test has an empty ID")
			}
		}
	})
}

// TestHistory checks that a long test retains its last minutes.
func TestHistory(t *testing.T) {
	var h History
	const all = 3 * minHistory
	for n := range uint64(all) {
		h = h.add(float64(n+1), n+1)
		h = h.add(float64(n+2), n) // an older one
	}
	if len(h) > 2*minHistory {
		t.Errorf("len(h) = %d, want at most %d", len(h), 2*minHistory)
	}
	for n, want := range map[uint64]float64{all + 1: all, all: all, all - minHistory + 1: all - minHistory + 1, 1: h[0].At} {
		if got := h.timeOf(n); got != want {
			t.Errorf("timeOf(%d) = %v, want %v", n, got, want)
		}
	}
}

func TestHistoryResolution(t *testing.T) {
	var h History
	for n := range uint64(1000) {
		h = h.add(float64(n+1)/1000, n+1)
	}
	if len(h) > 22 || h.newest() != (Ack{1, 1000}) {
		t.Errorf("%d entries, the newest is %v", len(h), h.newest())
	}
	if got := h.timeOf(500); got < 0.5 || got > 0.5+2*historyResolution {
		t.Errorf("timeOf(500) = %v, want about 0.5", got)
	}
}
