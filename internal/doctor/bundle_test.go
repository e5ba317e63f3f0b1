package doctor

import (
	"archive/tar"
	"bytes"
	"strings"
	"testing"

	"storebench/internal/doctor/diagnosis"
)

func bundleOf(evidence string) *bytes.Buffer {
	var buf bytes.Buffer
	w := tar.NewWriter(&buf)
	_ = w.WriteHeader(&tar.Header{Name: "evidence.json", Size: int64(len(evidence))})
	_, _ = w.Write([]byte(evidence))
	_ = w.Close()
	return &buf
}

func TestInvalidBundles(t *testing.T) {
	const server = `{"before":{},"after":{}}`
	for evidence, want := range map[string]string{
		`{"servers":[{"before":{}}]}`:                   "snapshot is missing",
		`{"store":{}}`:                                  "store is missing",
		`{"heaps":[null]}`:                              "heap profile is missing",
		`{"logs":{"findings":[{"severity":"severe"}]}}`: "unknown severity",

		`{"servers":[` + strings.Repeat(server+",", maxBundleServers) + server + `]}`: "501 servers",
	} {
		if _, err := readBundle(bundleOf(evidence)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: got %v, want %q", evidence, err, want)
		}
	}
}

// FuzzBundle checks that no bundle crashes the report, and that one without evidence is not CLEAR.
func FuzzBundle(f *testing.F) {
	for _, seed := range []string{
		`{}`, `{"servers":[{"before":{},"after":{}}]}`, `{"machine":{}}`, `{"store":{"store":{}}}`, `{"probe":{}}`,
		`{"heaps":[{"profile":{}}]}`, `{"logs":{"findings":[{"severity":"failing"}],"warnings":[{}]}}`, `{"gaps":[{"hung":true}]}`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, evidence string) {
		e, err := readBundle(bundleOf(evidence))
		if err != nil {
			return
		}
		if err := e.WriteBundle(&bytes.Buffer{}, true); err != nil {
			return // such as a time that JSON cannot represent
		}
		if r := e.Diagnose(); r.Severity == diagnosis.Clear && len(r.Checked) == 0 {
			t.Errorf("CLEAR without evidence: %s", evidence)
		}
	})
}
