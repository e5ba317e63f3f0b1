package store

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/nats/storedir"
)

func TestRedact(t *testing.T) {
	dir := t.TempDir()
	const stream = "SECRET1/streams/SECRET2/"
	for name, content := range map[string]string{
		"SECRET0":                                "",
		stream + "meta.inf":                      `{"name":"SECRET2","num_replicas":3}`,
		stream + "SECRET3.tmp":                   "",
		stream + "msgs/1.blk":                    "",
		stream + "msgs/2.blk":                    strings.Repeat("SECRET", 10),
		stream + "msgs/index.db":                 "SECRET",
		stream + "obs/SECRET4/meta.inf":          "SECRET",
		stream + "obs/SECRET4/o.dat":             "SECRET",
		"SECRET1/streams/.SECRET5/meta.inf":      "",
		"SECRET6/_js_/SECRET7/meta.inf":          `{"metadata":{"account":"SECRET1","stream":"SECRET2"}}`,
		"SECRET6/_js_/SECRET8/meta.inf":          `{"metadata":{"account":"SECRET1","stream":"SECRET2","consumer":"SECRET4"}}`,
		"SECRET6/_js_/SECRET8/snapshots/SECRET9": "",
	} {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(content), 0o600))
	}
	_ = os.Symlink("SECRET10", filepath.Join(dir, "SECRET11")) // requires a privilege on Windows
	backdate(t, dir)
	f := readFacts(t, dir, true)
	f.Store.Streams[0].Consumers[0].StateBytes = maxConsumerState
	_, before := diagnose(t, f)

	Redact(f)
	r, after := diagnose(t, f)
	data, err := json.Marshal([]any{f, Analyze(f, now)})
	must(t, err)
	if text := string(data) + render(t, r); strings.Contains(text, "SECRET") {
		t.Errorf("a name survived:\n%s", text)
	}
	if after != before {
		t.Errorf("got %q after redaction, want %q", after, before)
	}
	s := f.Store.Streams[0]
	if want := (storedir.Item{Path: s.Account + "/streams/" + s.Name + "/msgs/index.db", Reason: "truncated"}); f.Store.DamagedStates.Items[0] != want {
		t.Errorf("got %+v, want %+v", f.Store.DamagedStates.Items[0], want)
	}
}
