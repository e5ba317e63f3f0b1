package discover

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"

	"storebench/internal/nats/monitor"
	"storebench/profiles/workload"
)

// jsonKeys returns the JSON keys of a struct.
func jsonKeys[T any]() (keys []string) {
	for field := range reflect.TypeFor[T]().Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		keys = append(keys, key)
	}
	return keys
}

// A new setting of nats-server must be classified.
func TestSchemasMatchServer(t *testing.T) {
	equal := func(name string, got, want []string) {
		t.Helper()
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("%s has the keys\n%q, want\n%q", name, got, want)
		}
	}
	equal("StreamSchema", workload.StreamSchema.Keys(), append(jsonKeys[server.StreamConfig](), "template_owner"))
	equal("ConsumerSchema", workload.ConsumerSchema.Keys(), jsonKeys[server.ConsumerConfig]())
}

// A setting of a newer server must not hide the known ones.
func TestUnknownSettingIsIgnored(t *testing.T) {
	s := configured(t, `{"retention": "workqueue", "mirror": {"name": "other"}, "newer_setting": 1}`, 1)
	if s.UnknownConfig || s.Config.Retention != workload.RetentionWorkQueue || !slices.Equal(s.NotCovered, []string{"stream mirror"}) {
		t.Errorf("stream = %+v, want a work queue whose mirror is not covered", s)
	}
}

// configured returns a stream with a JSON configuration, 50 subjects and a current rate.
func configured(t *testing.T, config string, rate float64, consumers ...workload.ConsumerConfig) Stream {
	t.Helper()
	var c monitor.StreamConfig
	if err := json.Unmarshal([]byte(config), &c); err != nil {
		t.Fatal(err)
	}
	s := newStream(c, monitor.StreamState{Subjects: 50}, now)
	s.CurrentRate, s.Consumers = rate, consumers
	return s
}

func TestDiscoveredSettings(t *testing.T) {
	const kv, queue, async = `{"max_msgs_per_subject": 1}`, `{"retention": "workqueue"}`, `{"persist_mode": "async"}`
	durable, watcher := workload.ConsumerConfig{}, workload.Watcher()
	type group = workload.StreamGroup
	consumers := func(count int, config workload.ConsumerConfig) []workload.ConsumerGroup {
		return []workload.ConsumerGroup{{Count: count, Config: config}}
	}
	ofKV := workload.StreamConfig{MaxMsgsPerSubject: 1}
	ofQueue := workload.StreamConfig{Retention: workload.RetentionWorkQueue}
	for _, test := range []struct {
		name      string
		streams   []Stream
		want      group
		omissions int
	}{
		{
			"KV with watchers", []Stream{configured(t, kv, 1, watcher, watcher)},
			group{Config: ofKV, Keys: 50, Consumers: consumers(2, watcher)}, 0,
		},
		{
			"KV with a durable consumer", []Stream{configured(t, kv, 1, watcher, watcher, durable)},
			group{Config: ofKV, Keys: 50, Consumers: consumers(1, durable)}, 1,
		},
		{
			"most traffic", []Stream{configured(t, kv, 1), configured(t, kv, 1), configured(t, queue, 5, durable)},
			group{Config: ofQueue, Consumers: consumers(1, durable)}, 1,
		},
		{
			"most streams", []Stream{configured(t, kv, 0), configured(t, queue, 0), configured(t, queue, 0)},
			group{Config: ofQueue, Consumers: consumers(0, durable)}, 1,
		},
		{
			"async", []Stream{configured(t, async, 1)},
			group{Config: workload.StreamConfig{PersistMode: workload.PersistAsync}, Consumers: consumers(0, durable)},
			0,
		},
		{
			"async beside replicated", []Stream{configured(t, async, 1), configured(t, `{"num_replicas": 3}`, 0)},
			group{Consumers: consumers(0, durable)}, 1,
		},
		{
			"not covered",
			[]Stream{configured(t, `{"mirror": {"name": "S"}, "max_age": 3600000000000, "max_bytes": -1}`, 1)},
			group{
				Config: workload.StreamConfig{MaxAge: workload.Duration(time.Hour)}, Consumers: consumers(0, durable),
				NotCovered: []string{"stream mirror"},
			}, 1,
		},
	} {
		found := Found{Server: Server{Streams: test.streams, CurrentRate: 1}, At: now}
		got := found.Group()
		got.Rate, got.Count, got.Replicas = 0, 0, 0
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
		if omissions := found.describeOmissions(); len(omissions) != test.omissions {
			t.Errorf("%s: got the notes %q, want %d", test.name, omissions, test.omissions)
		}
	}
}

// The compression is that of most of the stored bytes, whichever stream is the busiest.
func TestDiscoveredCompression(t *testing.T) {
	for compressed, want := range map[uint64]string{10: "", 1000: workload.CompressionS2} {
		s2, plain := configured(t, `{"compression": "s2"}`, 2), configured(t, `{"compression": "none"}`, 1)
		s2.State.Bytes, plain.State.Bytes = compressed, 100
		found := Found{Server: Server{Streams: []Stream{s2, plain}, CurrentRate: 3}, At: now}
		if got := found.Group().Config.Compression; got != want {
			t.Errorf("%d compressed and 100 other bytes: compression %q, want %q", compressed, got, want)
		}
	}
}
