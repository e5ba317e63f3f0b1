package profiles

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestApplySettings(t *testing.T) {
	for _, test := range []struct {
		schema Schema
		text   string
		want   Workload
	}{
		{StreamSchema, "retention=limits,persist_mode=default,max_msgs=-1,max_bytes=-1,max_age=0,name=S,sources=false", Workload{}},
		{StreamSchema, "retention=Interest, max_age=1h, max_bytes=1GiB", Workload{Stream: StreamConfig{Retention: RetentionInterest, MaxAge: Duration(time.Hour), MaxBytes: 1 << 30}}},
		{StreamSchema, "compression=s2,num_replicas=0,storage=file", Workload{Compression: "s2", Replicas: 1}},
		{StreamSchema, "mirror=ORDERS,allow_msg_ttl=true", Workload{Uncovered: "stream allow_msg_ttl,stream mirror"}},
		{ConsumerSchema, "ack_policy=none,mem_storage=true,num_replicas=1,max_bytes=5", Workload{Consumer: Watcher()}},
	} {
		var got Workload
		settings, err := ParseSettings(test.text)
		if err == nil {
			err = test.schema.Apply(&got, settings)
		}
		if err != nil || got != test.want {
			t.Errorf("%s: got %+v, %v, want %+v", test.text, got, err, test.want)
		}
	}
}

func TestAtomicBatchesAreCovered(t *testing.T) {
	w := Workload{Uncovered: "stream allow_atomic,stream mirror"}
	if got := w.NotCovered(); len(got) != 2 {
		t.Errorf("NotCovered() = %q, want both settings", got)
	}
	w.AtomicBatch = 10
	if got := w.NotCovered(); !slices.Equal(got, []string{"stream mirror"}) {
		t.Errorf("NotCovered() = %q, want only the mirror", got)
	}
}

func TestParseJSON(t *testing.T) {
	const config = `{"name": "hunter2", "retention": "workqueue", "max_age": 3600000000000, "sources": [{"name": "hunter2"}], "mirror": null, "allow_msg_ttl": false}`
	const want = "max_age=3600000000000,persist_mode=default,retention=workqueue,sources=true"
	for _, data := range []string{config, `{"config": ` + config + `, "state": {}}`} {
		if got, err := StreamSchema.ParseJSON([]byte(data)); err != nil || got.String() != want {
			t.Errorf("ParseJSON(%s) = %v, %v, want %s", data, got, err, want)
		}
	}
}

// The file may be another one, with secrets.
func TestParseJSONErrors(t *testing.T) {
	for data, want := range map[string]string{
		`hunter2`:                  "expected a JSON object",
		`{}`:                       "expected a JSON object",
		`{"config": "hunter2"}`:    "expected a JSON object",
		"{\n\"hunter2\": 1}":       "unknown key on line 2",
		`{"retension": "hunter2"}`: "did you mean retention?",
		`{"retention": "hunter2"}`: "retention: expected",
		`{"max_bytes": "hunter2"}`: "max_bytes: expected",
		`{"max_age": "hunter2"}`:   "max_age: expected",
		`{"max_age": 3600}`:        "nanoseconds",
		`{"storage": "memory"}`:    "storage: expected file",
	} {
		_, err := StreamSchema.ParseJSON([]byte(data))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("ParseJSON(%s): %v, want %q and no content", data, err, want)
		}
	}
}

func TestSettingsInProfile(t *testing.T) {
	const head = "name: mine\nextends: raft\nworkload:\n  "
	p, err := Parse("mine.yaml", []byte(head+"stream: {max_msgs_per_subject: 5, max_bytes: 1GiB}\n  consumer: {ack_policy: none, mem_storage: true, num_replicas: 1}"))
	if err != nil {
		t.Fatal(err)
	}
	if w := p.Workload; w.Stream.Kind() != KindKV || w.EffectiveKeys() != DefaultKeys || w.RaftGroups() != 1+w.Streams {
		t.Errorf("got %+v, want KV buckets whose watchers have no Raft groups", w)
	}
	for section, want := range map[string]string{
		"stream: {retension: interest}": `did you mean "retention"`,
		"stream: {retention: queue}":    "workload.stream.retention",
		"stream: {max_msgs: 1.5}":       "expected an integer",
		"stream: {persist_mode: async}": "needs 1 replica",
	} {
		if _, err := Parse("mine.yaml", []byte(head+section)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", section, err, want)
		}
	}
}
