package workload

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestApplySettings(t *testing.T) {
	for _, test := range []struct {
		schema Schema
		text   string
		want   StreamGroup
	}{
		{StreamSchema, "retention=limits,persist_mode=default,max_msgs=-1,max_bytes=-1,max_age=0,name=S,sources=false",
			StreamGroup{}},
		{StreamSchema, "retention=Interest, max_age=1h, max_bytes=1GiB", StreamGroup{
			Config: StreamConfig{Retention: RetentionInterest, MaxAge: Duration(time.Hour), MaxBytes: 1 << 30},
		}},
		{StreamSchema, "compression=s2,num_replicas=0,storage=file",
			StreamGroup{Config: StreamConfig{Compression: CompressionS2}, Replicas: 1}},
		{StreamSchema, "mirror=ORDERS,allow_msg_ttl=true",
			StreamGroup{NotCovered: []string{"stream allow_msg_ttl", "stream mirror"}}},
		{ConsumerSchema, "ack_policy=none,mem_storage=true,num_replicas=1,max_bytes=5",
			StreamGroup{Consumers: []ConsumerGroup{{Config: Watcher()}}}},
	} {
		var got StreamGroup
		settings, err := ParseSettings(test.text)
		if err == nil {
			err = test.schema.Apply(&got, settings)
		}
		if err != nil || !cmp.Equal(got, test.want) {
			t.Errorf("%s: got %+v, %v, want %+v", test.text, got, err, test.want)
		}
	}
}

// The settings of a group recreate it.
func TestSettingsRoundTrip(t *testing.T) {
	want := StreamGroup{
		Config: StreamConfig{
			Retention: RetentionInterest, MaxMsgsPerSubject: 2, MaxBytes: 1<<30 + 1, MaxMsgs: 5_000_000,
			MaxAge: Duration(time.Hour), PersistMode: PersistAsync, Compression: CompressionS2,
		},
		Consumers:  []ConsumerGroup{{Config: Watcher()}},
		NotCovered: []string{"consumer backoff", "stream mirror"},
	}
	var got StreamGroup
	err := errors.Join(
		StreamSchema.Apply(&got, StreamSchema.Changes(StreamConfig{}, want.Config, want.NotCovered)),
		ConsumerSchema.Apply(&got, ConsumerSchema.Changes(ConsumerConfig{}, want.Consumers[0].Config, want.NotCovered)))
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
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
