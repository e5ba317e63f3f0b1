package monitor

import (
	"archive/zip"
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestArchived(t *testing.T) {
	archive := func(files map[string]string) *zip.Reader {
		var data bytes.Buffer
		w := zip.NewWriter(&data)
		for _, name := range []string{"variables/0001", "health/0001", "jetstream_info/0001", "jetstream_info/0002"} {
			if text := files[name]; text != "" {
				dir := "capture/clusters/east/nats-0/"
				out, err := w.Create(dir + name + ".json")
				if err == nil {
					_, err = out.Write([]byte(text))
				}
				if err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		r, err := zip.NewReader(bytes.NewReader(data.Bytes()), int64(data.Len()))
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	servers, err := ReadArchive(archive(map[string]string{
		"variables/0001":      `{"server":{"name":"nats-0"},"data":{"server_id":"A","server_name":"nats-0","version":"2.12.4"}}`,
		"health/0001":         `{"status":"error","error":"JetStream stream 'A > ORDERS' could not be recovered"}`,
		"jetstream_info/0001": `{"server":{},"data":{"now":"2026-05-02T03:00:00Z","account_details":[{"name":"A"}]}}`, "jetstream_info/0002": `{"server":{},"data":{"account_details":[{"name":"B"}]}}`,
	}))
	if err != nil || len(servers) != 1 {
		t.Fatalf("Archived = %v, %v; want one server", servers, err)
	}
	snapshot := TakeSamples(t.Context(), servers, 0, time.Minute)[0].After
	wrongVarz := snapshot.Varz == nil || snapshot.Varz.Version != "2.12.4"
	wrongJsz := snapshot.Jsz == nil || len(snapshot.Jsz.Accounts) != 2
	wrongOthers := snapshot.Health.Reasons() == nil || snapshot.Routes != nil
	if wrongVarz || wrongJsz || wrongOthers {
		t.Errorf("unexpected snapshot: %+v", snapshot)
	}
	bomb := archive(map[string]string{"jetstream_info/0001": "{}", "jetstream_info/0002": "{}"})
	for _, page := range bomb.File {
		page.UncompressedSize64 = maxResponseBytes/2 + 1
	}
	if _, err := ReadArchive(bomb); err == nil || !strings.Contains(err.Error(), "more than") {
		t.Errorf("oversized pages: %v", err)
	}
	servers, err = ReadArchive(archive(map[string]string{"health/0001": `{"status":"ok"}`}))
	if err != nil || len(servers) != 1 {
		t.Fatal("a server without varz is missing:", err)
	}
	if _, err := servers[0].Jsz(t.Context()); !errors.Is(err, errNotGathered) {
		t.Errorf("missing artifact: %v", err)
	}
	servers, _ = ReadArchive(archive(map[string]string{"variables/0001": `{"server_id":"A","now":"2026-05-02T03:00:00Z","jetstream":{}}`}))
	if j, err := servers[0].Jsz(t.Context()); err != nil || !j.Disabled {
		t.Errorf("a server without JetStream: %+v, %v", j, err)
	}
	if _, err := ReadArchive(archive(nil)); err == nil {
		t.Error("an unrelated archive was accepted")
	}
}
