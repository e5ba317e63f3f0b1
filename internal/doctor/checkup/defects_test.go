package checkup

import (
	"slices"
	"strings"
	"testing"

	"storebench/internal/doctor/logs"
	"storebench/internal/doctor/servers"
	"storebench/internal/doctor/store"
	"storebench/internal/nats/monitor"
	"storebench/internal/nats/storedir"
	"storebench/results"
)

// TestDefectsAhead: the store of a running server announces what its next start will lose.
func TestDefectsAhead(t *testing.T) {
	of := &storedir.Store{Streams: []storedir.Stream{{Name: "ORDERS", Consumers: []storedir.Consumer{{Name: "mailer", StateBytes: 40}}}}}
	of.Foreign.Items = []storedir.Item{{Path: "$G/streams/ORDERS/msgs/1.blk", Why: "user 1000 may not read it (owner 0, mode 0600)"}}
	look := func(version string) *monitor.Look {
		return &monitor.Look{Varz: &monitor.Varz{Name: "n0", Version: version}}
	}
	for version, want := range map[string][]string{
		"2.14.9": {"unopenable-stream-deleted", "consumer-state-zeroed"}, "2.15.3": {"consumer-state-zeroed"}, "2.9.25": nil,
	} {
		c := &Checkup{Seen: &Seen{Store: store.Inspect(of, store.Volume{}), Servers: []servers.Watched{{Watched: monitor.Watched{Before: look(version), After: look(version)}}}}}
		c.addDefects()
		var got []string
		for _, f := range c.Findings {
			got = append(got, f.Name)
			if f.Status != results.Warn || !strings.HasPrefix(f.What, "the next start may") {
				t.Errorf("%s: %+v", version, f)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", version, got, want)
		}
	}
}

// TestVersionOfLogs: the log tells the version of a stopped server, and a bundle without names keeps the warning.
func TestVersionOfLogs(t *testing.T) {
	of := &storedir.Store{}
	of.Leftovers.Items = []storedir.Item{{Path: "SHOP/streams/ORDERS/meta.inf.new", Why: "a change that did not finish"}}
	for version, want := range map[string]results.Status{"2.15.3": results.Warn, "2.15.4": results.Pass, "": results.Warn} {
		seen, err := redact(&Seen{Store: store.Inspect(of, store.Volume{}), Logs: &logs.Diagnosis{Verdict: results.Pass, Nodes: []logs.Node{{Version: version}}}})
		if err != nil {
			t.Fatal(err)
		}
		c := Check(seen)
		if text := strings.Join(c.Page().Lines.Text(), "\n"); c.Verdict != want || strings.Contains(text, "ORDERS") || strings.Contains(text, "which version") != (version == "") {
			t.Errorf("%q:\n%s", version, text)
		}
	}
}

// TestEraseAhead: a compressed stream is told of before a delete spoils it. With a key nothing is erased.
func TestEraseAhead(t *testing.T) {
	for _, test := range []struct {
		version string
		cipher  storedir.Cipher
		want    int
	}{{"2.10.29", storedir.Plain, 1}, {"2.10.29", storedir.AES, 0}, {"2.11.7", storedir.Plain, 0}} {
		of := &storedir.Store{Streams: []storedir.Stream{{Cipher: test.cipher, Log: storedir.Log{State: &storedir.State{Intact: true}}, Config: &storedir.Config{Compression: "s2"}}}}
		look := &monitor.Look{Varz: &monitor.Varz{Name: "n0", Version: test.version}}
		c := &Checkup{Seen: &Seen{Store: &store.Inspection{Store: of}, Servers: []servers.Watched{{Watched: monitor.Watched{Before: look, After: look}}}}}
		if c.addDefects(); len(c.Findings) != test.want || test.want > 0 && c.Findings[0].Name != "erase-in-compressed-stream" {
			t.Errorf("%+v: %+v", test, c.Findings)
		}
	}
}

// TestSettingsAhead: monitoring alone tells the settings by which a version loses data, also in a bundle.
func TestSettingsAhead(t *testing.T) {
	const (
		firstSeq = `{"config":{"first_seq":1}}`
		sourced  = `{"config":{"retention":"workqueue"},"consumer_detail":[{"name":"C","config":{"ack_policy":"flow_control","filter_subject":"a"}}]}`
	)
	for _, test := range []struct {
		version, stream string
		payload         int64
		want            string
	}{
		{"2.10.25", firstSeq, 0, "custom-first-sequence-purged"},
		{"2.10.28", firstSeq, 0, ""},
		{"2.10.25", `{"config":{"first_seq":1},"state":{"first_seq":2,"messages":99}}`, 0, ""},
		{"2.14.5", sourced, 0, "work-queue-source-acks-too-much"},
		{"2.14.5", strings.Replace(sourced, "flow_control", "explicit", 1), 0, ""},
		{"2.12.4", `{}`, 64 << 20, "message-over-32-MB"},
		{"2.12.4", `{"config":{"max_msg_size":1000}}`, 64 << 20, ""},
	} {
		seen, err := redact(threeServers(3, func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			l.Varz.Version, l.Varz.MaxPayload = test.version, test.payload
			says("", test.stream)(server, look, l, s)
		}))
		if err != nil {
			t.Fatal(err)
		}
		c, got := Check(seen), ""
		for _, f := range c.Findings {
			got += f.Name
		}
		if got != test.want || (c.Verdict == results.Warn) != (got != "") {
			t.Errorf("%+v: %s, %q", test, c.Verdict, got)
		}
	}
}
