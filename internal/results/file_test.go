package results_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/benchmark"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/runtest"
)

// encodeFile returns a result file, compressed if name ends in .zst.
func encodeFile(t testing.TB, name string, file results.File) []byte {
	t.Helper()
	data, err := file.Encode()
	if err != nil {
		t.Fatal(err)
	}
	compressed, err := results.Compress(name, data)
	if err != nil {
		t.Fatal(err)
	}
	return compressed
}

// encode returns the result file of a check, with its verdict.
func encode(t testing.TB, name string, run *results.Run) []byte {
	t.Helper()
	return encodeFile(t, name, results.File{Check: run.Whole(), Verdict: new(evaluate.Run(run).Status), Rules: evaluate.Rules})
}

// benchRun is a small benchmark with a knee.
func benchRun() *results.Bench {
	cases := []results.Settings{{Concurrency: 1}, {Concurrency: 4}, {Concurrency: 16}}
	return runtest.Bench(cases, func(s results.Settings) []float64 {
		rate := min(25*float64(s.Concurrency), 100)
		return []float64{rate, rate * 1.004, rate * .997}
	})
}

// planRun is a plan with one trial.
func planRun(t testing.TB) *results.Plan {
	trial := results.Trial{Factor: 2, Run: *fullRun(t)}
	return &results.Plan{Check: *fullRun(t), Trials: []results.Trial{trial}, Hostname: "nats-0"}
}

func TestRoundTrip(t *testing.T) {
	check := fullRun(t)
	check.Workload.Streams = append(check.Workload.Streams, workload.StreamGroup{Name: "kv", Count: 1, Replicas: 1})
	check.Gate = &results.Gate{Status: results.Fail, Changes: []results.Change{{ID: "fsync.p50"}}}
	for _, want := range []results.File{{Check: check.Whole()}, {Plan: planRun(t)}, {Bench: benchRun()}} {
		want.Rules = evaluate.Rules
		for _, name := range []string{"run.json", "run.json.zst"} {
			data := encodeFile(t, name, want)
			compressed := bytes.HasPrefix(data, []byte{0x28, 0xb5, 0x2f, 0xfd})
			if compressed != strings.HasSuffix(name, ".zst") {
				t.Errorf("%s: compressed = %v", name, compressed)
			}
			got, err := results.Read(name, bytes.NewReader(data))
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(data, encodeFile(t, name, got)) {
				t.Errorf("the decoded %s encodes differently", name)
			}
			got.Recording().Saved = nil
			want.Schema, want.Tool = results.Schema, want.Recording().Tool
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", name, diff)
			}
			diff := cmp.Diff(evaluation(want), evaluation(got), cmpopts.IgnoreUnexported(benchmark.Row{}, capacity.Trial{}), cmp.AllowUnexported(evaluate.Finding{}))
			if diff != "" {
				t.Errorf("evaluation of %s (-want +got):\n%s", name, diff)
			}
		}
	}
}

// evaluation returns everything that is derived from a file.
func evaluation(f results.File) any {
	switch {
	case f.Plan != nil:
		v, c := capacity.OfPlan(f.Plan)
		return []any{v, c}
	case f.Bench != nil:
		return benchmark.Tables(f.Bench)
	}
	return evaluate.OfCheck(f.Check).Verdict
}

// The verdict is in the file for other tools, but storebench recomputes it.
func TestStoredVerdict(t *testing.T) {
	data := encode(t, "run.json", fullRun(t))
	var stored struct{ Verdict string }
	if err := json.Unmarshal(data, &stored); err != nil || stored.Verdict != "fail" {
		t.Fatalf("verdict %q, %v", stored.Verdict, err)
	}
	edited := strings.Replace(string(data), `"verdict": "fail"`, `"verdict": "pass"`, 1)
	file, err := results.Read("run.json", strings.NewReader(edited))
	if err != nil {
		t.Fatal(err)
	}
	if got := evaluate.OfCheck(file.Check).Verdict.Status; *file.Verdict != results.Pass || got != results.Fail {
		t.Errorf("verdict = %s with a stored %s, want fail with a stored pass", got, file.Verdict)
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
		{"order", `{"workload": {}, "demand": {}}`, "the requirements or a comparison cannot be read"},
		{"tool is a string", `{"tool": "fio", "schema": 1}`, "holds no run"},
		{"other tool name", `{"tool": {"name": "fio"}, "schema": 1}`, "holds no run"},
		{"missing schema", `{"tool": {"name": "storebench"}}`, "holds no run"},
		{"schema is a string", change(`"schema": 5`, `"schema": "2"`), "cannot unmarshal string"},
		{"newer schema", change(`"schema": 5`, `"schema": 6`),
			"unsupported schema 6 (written by storebench test), expected 5: upgrade storebench"},
		{"newer schema with other fields", `{"schema": 9, "tool": {"name": "storebench", "version": "3.0"}, "steps": "none"}`, "unsupported schema 9 (written by storebench 3.0)"},
		{"older schema with other fields", `{"schema": 1, "tool": {"name": "storebench", "version": "0.1.0-dev"}, "steps": "none"}`, "unsupported schema 1 (written by storebench 0.1.0-dev), expected 5: rerun the check, or read it with storebench 0.1.0-dev"},
		{"wrong field type", change(`"steps": [`, `"steps": 7, "other": [`), "steps"},
		{"no check, plan or benchmark", `{"tool": {"name": "storebench"}, "schema": 5}`, "holds no run"},
		{"invalid threshold", change(`fsync.p99 < 10ms`, `fsync.mode < 10ms`), "unknown statistic"},
		{"invalid verdict", change(`"verdict": "fail"`, `"verdict": "bogus"`), "invalid status"},
		{"modified distribution", change(`"count": 1000`, `"count": 1001`), "read distribution"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			file, err := results.Read("run.json", strings.NewReader(tt.text))
			if !errors.Is(err, results.ErrInvalidFile) || file != (results.File{}) {
				t.Fatalf("Read() = %v, %v, want ErrInvalidFile", file, err)
			}
			if !strings.HasPrefix(err.Error(), "run.json: ") || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error = %q, want it to contain %q", err, tt.want)
			}
		})
	}
}

// list returns a JSON list of count items.
func list(item string, count int) string { return "[" + strings.Repeat(item+",", count-1) + item + "]" }

// The limits apply after decompression, so that a small file cannot exhaust the memory.
func TestReadLimits(t *testing.T) {
	const oneList = "100,000 entries in one list or object"
	samples := `{"values":` + list("0", 1_000_000) + "}"
	for name, test := range map[string]struct{ check, want string }{
		"empty rounds":       {`{"rounds":` + list("{}", 100_001) + "}", oneList},
		"numbers for rounds": {`{"values":[],"rounds":` + list("0", 100_001) + "}", oneList},
		"after a quote":      {`{"id":"\\\"\\","rounds":` + list("{}", 100_001) + "}", oneList},
		"labels":             {`{"labels":{` + strings.Repeat(`"a":"",`, 100_000) + `"a":""}}`, oneList},
		"many lists":         {`{"rounds":` + list(`{"measurements":`+list("0", 50_000)+"}", 41) + "}", "2,000,000 entries in all"},
		"samples":            {`{"x":{"values":` + list("0", 1_000_001) + "}}", "1,000,000 samples in one list"},
		"time slices":        {`{"x":` + list(`{"slices":`+list("[]", 900_000)+"}", 5) + "}", "4,000,000 time slices"},
		"nesting":            {strings.Repeat("[", 32) + strings.Repeat("]", 32), "deeper than the limit of 32"},
		"NUL bytes":          {"\x00", "NUL bytes"},
		"long series":        {`{"x":` + samples + "}", ""},
		"commas in a text":   {`{"id":"\"` + strings.Repeat("[,", 100_001) + `"}`, ""},
	} {
		plain := []byte(`{"schema":5,"tool":{"name":"storebench"},"check":` + test.check + "}")
		compressed, err := results.Compress(".zst", plain)
		if err != nil {
			t.Fatal(err)
		}
		for _, data := range [][]byte{plain, compressed} {
			_, err := results.Read("big.json", bytes.NewReader(data))
			if (err == nil) != (test.want == "") || !strings.Contains(fmt.Sprint(err), test.want) {
				t.Errorf("%s: got %v, want %q", name, err, test.want)
			}
		}
	}
}

// Other JSON may be overwritten by an output, so a damaged result file must not count as such.
func TestDamagedHeaderIsNotOtherJSON(t *testing.T) {
	_, err := results.Read("a.json", strings.NewReader(`{"schema":"5","tool":{"name":"storebench"},"check":{}}`))
	if errors.Is(err, results.ErrNoRun) || !strings.Contains(fmt.Sprint(err), "schema") {
		t.Errorf("got %v, want an error about the schema", err)
	}
}

func TestReadRefusesLargeFileUnread(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "big.json"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.Truncate(241 << 20); err != nil {
		t.Fatal(err)
	}
	_, err = results.Read("big.json", file)
	if want := "big.json: invalid result file: larger than the limit of 240 MiB"; fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestReadLimitsSizeAfterDecompression(t *testing.T) {
	frame, err := results.Compress(".zst", bytes.Repeat([]byte(" "), 1<<20))
	if err != nil {
		t.Fatal(err)
	}
	_, err = results.Read("big.json.zst", bytes.NewReader(bytes.Repeat(frame, 241)))
	if want := "big.json.zst: invalid result file: larger than the limit of 240 MiB"; fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

// windowsEncodings returns text as Windows programs save it.
func windowsEncodings(t *testing.T, text []byte) (saved [][]byte) {
	t.Helper()
	for _, e := range []encoding.Encoding{
		unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		data, err := e.NewEncoder().Bytes(text)
		if err != nil {
			t.Fatal(err)
		}
		saved = append(saved, data)
	}
	return saved
}

func TestReadDecodesText(t *testing.T) {
	want := encode(t, "run.json", fullRun(t))
	for _, saved := range windowsEncodings(t, want) {
		for _, name := range []string{"run.json", "run.json.zst"} {
			data, err := results.Compress(name, saved)
			if err != nil {
				t.Fatal(err)
			}
			file, err := results.Read(name, bytes.NewReader(data))
			if err != nil || !bytes.Equal(encodeFile(t, "run.json", file), want) {
				t.Errorf("%s that starts with %q is not read whole: %v", name, saved[:3], err)
			}
		}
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
	f.Add(encode(f, "run.json", runOf(f, times(2, latencies(ops(100, ms))), "fsync.p99 < 10ms")))
	f.Add(encodeFile(f, "run.json", results.File{Bench: benchRun()}))
	f.Add(encodeFile(f, "run.json", results.File{Plan: planRun(f)}))
	f.Add(full[:len(full)/2])
	for _, content := range []string{
		`"check":{}`, `"plan":{"trials":[{}]}`, `"bench":{"cells":[{}]}`,
		`"check":{"thresholds":[{},null]}`,
		`"check":{"thresholds":[{"fail":"fsync.max<1s"}],"steps":[{}],"incidents":[{}],"cluster":{},
		 "rounds":[{},{"measurements":[{},{"metric":"fsync"}]}]}`,
	} {
		f.Add([]byte(`{"schema": 5,"tool":{"name":"storebench"},` + content + `}`))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if bytes.HasPrefix(data, []byte{0x28, 0xb5, 0x2f, 0xfd}) && isZstdBomb(data) {
			t.Skip("decompressed size is too large")
		}
		file, err := results.Read("fuzzed", bytes.NewReader(data))
		if err != nil {
			if !errors.Is(err, results.ErrInvalidFile) {
				t.Fatalf("error does not wrap ErrInvalidFile: %v", err)
			}
			return
		}
		evaluation(file)
		if file.Check == nil {
			return
		}
		worst := evaluate.OfCheck(file.Check)
		run, v := worst.Run, worst.Verdict
		if v.Status == results.Pass || v.Status == results.Warn {
			checkPassHasEvidence(t, run, v)
		}
		file.Recording().Tool.Name = results.ToolName
		decoded, err := results.Read("again", bytes.NewReader(encode(t, "again", run)))
		if err != nil {
			t.Fatalf("read after encode: %v", err)
		}
		if got := evaluate.OfCheck(decoded.Check).Verdict.Status; got != v.Status {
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
// threshold that passed has an observed value.
func checkPassHasEvidence(t *testing.T, run *results.Run, v evaluate.Verdict) {
	if len(v.Findings) == 0 || len(run.Rounds) == 0 || len(run.SkippedSteps()) > 0 {
		t.Fatalf("%s with %d findings and %d rounds", v.Status, len(v.Findings), len(run.Rounds))
	}
	for _, in := range run.Incidents {
		if in.Kind != results.OutOfTime && (in.Kind != results.Interrupted || !run.Profile.Soak) {
			t.Fatalf("%s after an incident: %+v", v.Status, in)
		}
	}
	for _, found := range v.With(evaluate.Passed) {
		if found.Threshold == nil || found.Value == nil {
			t.Fatalf("%s with a finding without a value: %+v", v.Status, found)
		}
	}
}
