package results_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"

	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
)

func encode(t testing.TB, name string, run *results.Run) []byte {
	t.Helper()
	data, err := evaluate.Document(run).Encode()
	if err != nil {
		t.Fatal(err)
	}
	compressed, err := results.Compress(name, data)
	if err != nil {
		t.Fatal(err)
	}
	return compressed
}

func TestRoundTrip(t *testing.T) {
	for _, name := range []string{"run.json", "run.json.zst"} {
		t.Run(name, func(t *testing.T) {
			want := fullRun(t)
			data := encode(t, name, want)
			if zipped := bytes.HasPrefix(data, []byte{0x28, 0xb5, 0x2f, 0xfd}); zipped != strings.HasSuffix(name, ".zst") {
				t.Errorf("compressed: %v", zipped)
			}
			got, err := results.Read(name, bytes.NewReader(data))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("run (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(evaluate.Run(want), evaluate.Run(got)); diff != "" {
				t.Errorf("verdict (-want +got):\n%s", diff)
			}
			if !bytes.Equal(data, encode(t, name, got)) {
				t.Error("the decoded run encodes differently")
			}
		})
	}
}

// The verdict is in the file for other tools, but storebench recomputes it.
func TestDocumentVerdict(t *testing.T) {
	data := encode(t, "run.json", fullRun(t))
	var shown struct {
		Verdict struct{ Status string }
	}
	if err := json.Unmarshal(data, &shown); err != nil || shown.Verdict.Status != "fail" {
		t.Fatalf("verdict %q, %v", shown.Verdict.Status, err)
	}
	for _, other := range []string{`"status": "pass"`, `"status": "better than ever"`, `"status": 7`} {
		run, err := results.Read("run.json", bytes.NewReader(bytes.ReplaceAll(data, []byte(`"status": "fail"`), []byte(other))))
		if err != nil {
			t.Fatalf("with %s: %v", other, err)
		}
		if got := evaluate.Run(run).Status; got != results.Fail {
			t.Errorf("with %s the verdict is %s", other, got)
		}
	}
}

// A file that is truncated anywhere is rejected.
func TestReadTruncated(t *testing.T) {
	const step = 97
	for _, name := range []string{"run.json", "run.json.zst"} {
		t.Run(name, func(t *testing.T) {
			data := bytes.TrimSpace(encode(t, name, fullRun(t)))
			for n := len(data) - 1; n >= 4; n -= step {
				_, err := results.Read(name, bytes.NewReader(data[:n]))
				if !errors.Is(err, results.ErrDocument) || !strings.Contains(err.Error(), "cut short") {
					t.Fatalf("the first %d of %d bytes: %v", n, len(data), err)
				}
			}
		})
	}
}

func TestReadRejects(t *testing.T) {
	whole := string(encode(t, "run.json", fullRun(t)))
	change := func(from, to string) string {
		if !strings.Contains(whole, from) {
			t.Fatalf("%q is not in the document", from)
		}
		return strings.Replace(whole, from, to, 1)
	}
	tests := []struct{ name, text, want string }{
		{"empty", "", "it is empty"},
		{"white space", " \n\t", "it is empty"},
		{"text", "no json at all", "it is not JSON (byte 1"},
		{"yaml", "name: raft\n", "it is not JSON"},
		{"binary", "\x1f\x8b\x08\x00", "it is not JSON"},
		{"two documents", whole + whole, "it is not JSON"},
		{"the magic of zstd alone", "\x28\xb5\x2f\xfd", "cut short or damaged"},
		{"invalid zstd", "\x28\xb5\x2f\xfd\xff\xff\xff\xff", "cut short or damaged"},
		{"null", "null", "no run of storebench"},
		{"a list", "[1]", "no run of storebench"},
		{"a number", "7", "no run of storebench"},
		{"another tool's", `{"fio version": "fio-3.39", "jobs": []}`, "no run of storebench"},
		{"another tool's with a tool", `{"tool": "fio", "schema": 1}`, "no run of storebench"},
		{"another tool's by name", `{"tool": {"name": "fio"}, "schema": 1}`, "no run of storebench"},
		{"without a schema", `{"tool": {"name": "storebench"}}`, "no run of storebench"},
		{"a schema that is text", change(`"schema": 2`, `"schema": "2"`), "no run of storebench"},
		{"a newer schema", change(`"schema": 2`, `"schema": 3`), "its schema is 3 (written by storebench test), this program reads 2: use a newer storebench"},
		{"a newer schema of another shape", `{"schema": 9, "tool": {"name": "storebench", "version": "3.0"}, "steps": "none"}`, "its schema is 9 (written by storebench 3.0)"},
		{"an older schema of another shape", `{"schema": 1, "tool": {"name": "storebench", "version": "0.1.0-dev"}, "steps": "none"}`, "its schema is 1 (written by storebench 0.1.0-dev), this program reads 2: run the check again, or use storebench 0.1.0-dev for it"},
		{"a field of another type", change(`"steps": [`, `"steps": 7, "other": [`), "steps, byte"},
		{"a modified threshold", change(`"value": 0.01`, `"value": 10`), "fields do not match the text"},
		{"a distribution that was changed", change(`"count": 1000`, `"count": 1001`), "read distribution"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			run, err := results.Read("that.json", strings.NewReader(tt.text))
			if !errors.Is(err, results.ErrDocument) || run != nil {
				t.Fatalf("run %v, error %v", run, err)
			}
			if !strings.HasPrefix(err.Error(), "that.json: ") || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error %q, want %q in it", err, tt.want)
			}
		})
	}
}

// The size limit applies after decompression, so that a zstd bomb is rejected.
func TestReadHuge(t *testing.T) {
	const limit = 1 << 20
	compressed, err := results.Compress("a.zst", make([]byte, 8*limit))
	if err != nil {
		t.Fatal(err)
	}
	for name, in := range map[string]io.Reader{
		"plain":  bytes.NewReader(bytes.Repeat([]byte("x"), limit+1)),
		"packed": bytes.NewReader(compressed),
	} {
		if _, err := results.Decompress(in, limit, new(bytes.Buffer)); err == nil || !strings.Contains(err.Error(), "larger than 1048576 bytes") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if data, err := results.Decompress(bytes.NewReader(bytes.Repeat([]byte("x"), limit)), limit, new(bytes.Buffer)); err != nil || len(data) != limit {
		t.Errorf("%d bytes at the limit: %v", len(data), err)
	}
}

// An I/O error is passed on.
func TestReadError(t *testing.T) {
	broken := errors.New("the disk is gone")
	_, err := results.Read("that.json", io.MultiReader(strings.NewReader("{"), iotest.ErrReader(broken)))
	if !errors.Is(err, broken) {
		t.Errorf("error %v", err)
	}
}

// Whatever Read accepts must be evaluated without a panic, pass only on evidence, and round-trip.
func FuzzRead(f *testing.F) {
	full := encode(f, "run.json", fullRun(f))
	f.Add(full)
	f.Add(encode(f, "run.json.zst", fullRun(f)))
	f.Add(encode(f, "run.json", runOf(f, times(2, latencies(ops(100, ms))), "disk.write p99 < 10ms")))
	f.Add(encode(f, "run.json", benchRun()))
	f.Add(full[:len(full)/2])
	f.Add([]byte(`{"schema":2,"tool":{"name":"storebench"}}`))
	f.Add([]byte(`{"schema":2,"tool":{"name":"storebench"},"profile":{"limits":[{},null]},"steps":[{},{"measurements":[{},{"rounds":[{}]}]}],"incidents":[{}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		if bytes.HasPrefix(data, []byte{0x28, 0xb5, 0x2f, 0xfd}) && isBomb(data) {
			t.Skip("decompresses to too much")
		}
		run, err := results.Read("fuzzed", bytes.NewReader(data))
		if err != nil {
			if !errors.Is(err, results.ErrDocument) {
				t.Fatalf("error of an unknown kind: %v", err)
			}
			return
		}
		v := evaluate.Run(run)
		if v.Status == results.Pass || v.Status == results.Warn {
			checkPassHasEvidence(t, run, v)
		}
		again, err := evaluate.Document(run).Encode()
		if err != nil {
			t.Fatalf("what was read cannot be written: %v", err)
		}
		back, err := results.Read("again", bytes.NewReader(again))
		if err != nil {
			t.Fatalf("what was written cannot be read: %v", err)
		}
		if got := evaluate.Run(back).Status; got != v.Status {
			t.Fatalf("verdict %s, but %s after a round trip", v.Status, got)
		}
	})
}

func isBomb(data []byte) bool {
	dec, err := zstd.NewReader(bytes.NewReader(data), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(1<<20))
	if err != nil {
		return true
	}
	defer dec.Close()
	n, _ := io.Copy(io.Discard, io.LimitReader(dec, 1<<20))
	return n == 1<<20
}

// checkPassHasEvidence fails unless the run has measurements and no serious incident, and every
// finding has an observed value.
func checkPassHasEvidence(t *testing.T, run *results.Run, v results.Verdict) {
	if len(v.Findings) == 0 || len(run.Measured()) == 0 || run.Interrupted {
		t.Fatalf("%s of %d findings and %d measured steps, interrupted %v", v.Status, len(v.Findings), len(run.Measured()), run.Interrupted)
	}
	for _, in := range run.Incidents {
		if in.Kind != results.OutOfTime && !(in.Kind == results.Aborted && run.Bench != nil) {
			t.Fatalf("%s after an incident: %+v", v.Status, in)
		}
	}
	for _, found := range v.Findings {
		if found.Threshold == nil && found.Name != results.RuleAllCells || found.Observed == nil {
			t.Fatalf("%s with a finding without a value: %+v", v.Status, found)
		}
	}
}

// benchRun is a small benchmark with a knee.
func benchRun() *results.Run {
	return benchOf([]results.Axis{{Parameter: "concurrency", Values: []string{"1", "4", "16"}}}, func(at map[string]string) []float64 {
		c, _ := results.Quantity(at["concurrency"])
		rate := min(25*c, 100)
		return []float64{rate, rate * 1.004, rate * .997}
	})
}

func TestBenchDocument(t *testing.T) {
	want := benchRun()
	data := encode(t, "run.json", want)
	got, err := results.Read("run.json", bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("run (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(capacity.Matrices(want), capacity.Matrices(got)); diff != "" {
		t.Errorf("matrix (-want +got):\n%s", diff)
	}
	for _, part := range []string{`"bench": {`, `"matrices": [`, `"knees": [`} {
		if !bytes.Contains(data, []byte(part)) {
			t.Errorf("%s is not in the document", part)
		}
	}
	if bytes.Contains(encode(t, "run.json", fullRun(t)), []byte(`"matrices"`)) {
		t.Error("a check has a matrix")
	}
}
