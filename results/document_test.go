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

// encode returns run as a result file, compressed if name ends in .zst.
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
			if compressed := bytes.HasPrefix(data, []byte{0x28, 0xb5, 0x2f, 0xfd}); compressed != strings.HasSuffix(name, ".zst") {
				t.Errorf("compressed = %v, want %v", compressed, !compressed)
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
	var stored struct {
		Verdict struct{ Status string }
	}
	if err := json.Unmarshal(data, &stored); err != nil || stored.Verdict.Status != "fail" {
		t.Fatalf("verdict %q, %v", stored.Verdict.Status, err)
	}
	for _, other := range []string{`"status": "pass"`, `"status": "bogus"`, `"status": 7`} {
		run, err := results.Read("run.json", bytes.NewReader(bytes.ReplaceAll(data, []byte(`"status": "fail"`), []byte(other))))
		if err != nil {
			t.Fatalf("with %s: %v", other, err)
		}
		if got := evaluate.Run(run).Status; got != results.Fail {
			t.Errorf("with %s: verdict = %s, want fail", other, got)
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
				if !errors.Is(err, results.ErrInvalidFile) || !strings.Contains(err.Error(), "truncated") {
					t.Fatalf("the first %d of %d bytes: %v", n, len(data), err)
				}
			}
		})
	}
}

func TestReadRejects(t *testing.T) {
	valid := string(encode(t, "run.json", fullRun(t)))
	change := func(from, to string) string {
		if !strings.Contains(valid, from) {
			t.Fatalf("%q not found in the result file", from)
		}
		return strings.Replace(valid, from, to, 1)
	}
	tests := []struct{ name, text, want string }{
		{"empty", "", "file is empty"},
		{"white space", " \n\t", "file is empty"},
		{"text", "no json at all", "not JSON (byte 2"},
		{"yaml", "name: raft\n", "not JSON"},
		{"binary", "\x1f\x8b\x08\x00", "not JSON"},
		{"two documents", valid + valid, "not JSON"},
		{"zstd magic only", "\x28\xb5\x2f\xfd", "truncated or corrupt"},
		{"invalid zstd", "\x28\xb5\x2f\xfd\xff\xff\xff\xff", "truncated or corrupt"},
		{"null", "null", "holds no run"},
		{"array", "[1]", "holds no run"},
		{"number", "7", "holds no run"},
		{"fio output", `{"fio version": "fio-3.39", "jobs": []}`, "holds no run"},
		{"tool is a string", `{"tool": "fio", "schema": 1}`, "holds no run"},
		{"other tool name", `{"tool": {"name": "fio"}, "schema": 1}`, "holds no run"},
		{"missing schema", `{"tool": {"name": "storebench"}}`, "holds no run"},
		{"schema is a string", change(`"schema": 3`, `"schema": "2"`), "holds no run"},
		{"newer schema", change(`"schema": 3`, `"schema": 4`), "unsupported schema 4 (written by storebench test), expected 3: upgrade storebench"},
		{"newer schema with other fields", `{"schema": 9, "tool": {"name": "storebench", "version": "3.0"}, "steps": "none"}`, "unsupported schema 9 (written by storebench 3.0)"},
		{"older schema with other fields", `{"schema": 1, "tool": {"name": "storebench", "version": "0.1.0-dev"}, "steps": "none"}`, "unsupported schema 1 (written by storebench 0.1.0-dev), expected 3: rerun the check, or read it with storebench 0.1.0-dev"},
		{"wrong field type", change(`"steps": [`, `"steps": 7, "other": [`), "profile.steps"},
		{"modified threshold", change(`"value": 0.01`, `"value": 10`), "fields do not match the text"},
		{"modified distribution", change(`"count": 1000`, `"count": 1001`), "read distribution"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			run, err := results.Read("run.json", strings.NewReader(tt.text))
			if !errors.Is(err, results.ErrInvalidFile) || run != nil {
				t.Fatalf("Read() = %v, %v, want ErrDocument", run, err)
			}
			if !strings.HasPrefix(err.Error(), "run.json: ") || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error = %q, want it to contain %q", err, tt.want)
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
		"plain": bytes.NewReader(bytes.Repeat([]byte("x"), limit+1)),
		"zstd":  bytes.NewReader(compressed),
	} {
		if _, err := results.Decompress(in, limit); err == nil || !strings.Contains(err.Error(), "larger than 1048576 bytes") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if data, err := results.Decompress(bytes.NewReader(bytes.Repeat([]byte("x"), limit)), limit); err != nil || len(data) != limit {
		t.Errorf("%d bytes at the limit: %v", len(data), err)
	}
}

// Read wraps the reader's error.
func TestReadError(t *testing.T) {
	readErr := errors.New("read failed")
	_, err := results.Read("run.json", io.MultiReader(strings.NewReader("{"), iotest.ErrReader(readErr)))
	if !errors.Is(err, readErr) {
		t.Errorf("error = %v, want %v", err, readErr)
	}
}

// Whatever Read accepts must be evaluated without a panic, pass only on evidence, and round-trip.
func FuzzRead(f *testing.F) {
	full := encode(f, "run.json", fullRun(f))
	f.Add(full)
	f.Add(encode(f, "run.json.zst", fullRun(f)))
	f.Add(encode(f, "run.json", runOf(f, times(2, latencies(ops(100, ms))), "disk_write.p99 < 10ms")))
	f.Add(encode(f, "run.json", benchRun()))
	f.Add(full[:len(full)/2])
	f.Add([]byte(`{"schema":3,"tool":{"name":"storebench"}}`))
	f.Add([]byte(`{"schema":3,"tool":{"name":"storebench"},"profile":{"thresholds":[{},null]},"steps":[{},{"measurements":[{},{"rounds":[{}]}]}],"incidents":[{}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		if bytes.HasPrefix(data, []byte{0x28, 0xb5, 0x2f, 0xfd}) && isZstdBomb(data) {
			t.Skip("decompressed size is too large")
		}
		run, err := results.Read("fuzzed", bytes.NewReader(data))
		if err != nil {
			if !errors.Is(err, results.ErrInvalidFile) {
				t.Fatalf("error does not wrap ErrDocument: %v", err)
			}
			return
		}
		v := evaluate.Run(run)
		if v.Status == results.Pass || v.Status == results.Warn {
			checkPassHasEvidence(t, run, v)
		}
		encoded, err := evaluate.Document(run).Encode()
		if err != nil {
			t.Fatalf("encode: %v", err)
		}
		decoded, err := results.Read("again", bytes.NewReader(encoded))
		if err != nil {
			t.Fatalf("read after encode: %v", err)
		}
		if got := evaluate.Run(decoded).Status; got != v.Status {
			t.Fatalf("verdict %s, but %s after a round trip", v.Status, got)
		}
	})
}

// isZstdBomb reports whether data decompresses to 1 MiB or more.
func isZstdBomb(data []byte) bool {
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
		t.Fatalf("%s with %d findings and %d measured steps, interrupted %v", v.Status, len(v.Findings), len(run.Measured()), run.Interrupted)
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
		c, _ := results.ParseQuantity(at["concurrency"])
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
	for _, part := range []string{`"bench": {`, `"matrices": [`, `"scaling": [`} {
		if !bytes.Contains(data, []byte(part)) {
			t.Errorf("%s not found in the result file", part)
		}
	}
	if bytes.Contains(encode(t, "run.json", fullRun(t)), []byte(`"matrices"`)) {
		t.Error("a check has a matrix")
	}
}
