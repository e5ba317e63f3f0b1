package workload

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"storebench/internal/nats/monitor"
	"storebench/profiles"
)

// jsonKeys returns the JSON keys of a struct.
func jsonKeys[T any]() (keys []string) {
	for field := range reflect.TypeFor[T]().Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		keys = append(keys, key)
	}
	return keys
}

// A new setting of nats-server must be classified, and discovery must read those that are not covered.
func TestSchemasMatchServer(t *testing.T) {
	equal := func(name string, got, want []string) {
		t.Helper()
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("%s has the keys\n%q, want\n%q", name, got, want)
		}
	}
	equal("StreamSchema", profiles.StreamSchema.Keys(), append(jsonKeys[server.StreamConfig](), "template_owner"))
	equal("ConsumerSchema", profiles.ConsumerSchema.Keys(), jsonKeys[server.ConsumerConfig]())

	notCovered := func(keys []string) []string {
		all := profiles.Settings{}
		for _, key := range keys {
			all[key] = "true"
		}
		return profiles.StreamSchema.NotCovered(all)
	}
	equal("monitor.StreamConfig", notCovered(jsonKeys[monitor.StreamConfig]()), notCovered(profiles.StreamSchema.Keys()))
}

// configured returns a stream with a JSON configuration, 50 subjects and a current rate.
func configured(t *testing.T, config string, rate float64, consumers ...profiles.ConsumerConfig) Stream {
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
	durable, watcher := profiles.ConsumerConfig{}, profiles.Watcher()
	for _, test := range []struct {
		name      string
		streams   []Stream
		overrides map[string]string
		want      map[string]string
		omissions int
	}{
		{"KV with watchers", []Stream{configured(t, kv, 1, watcher, watcher)}, nil, map[string]string{"consumers": "2", "kind": "kv", "keys": "50"}, 0},
		{
			"KV with a durable consumer", []Stream{configured(t, kv, 1, watcher, watcher, durable)}, nil,
			map[string]string{"consumers": "1", "kind": "kv", "keys": "50", "consumer-config": "ack_policy=explicit,mem_storage=false,num_replicas=0"}, 1,
		},
		{"most traffic", []Stream{configured(t, kv, 1), configured(t, kv, 1), configured(t, queue, 5, durable)}, nil, map[string]string{"consumers": "1", "kind": "workqueue"}, 1},
		{"most streams", []Stream{configured(t, kv, 0), configured(t, queue, 0), configured(t, queue, 0)}, nil, map[string]string{"consumers": "0", "kind": "workqueue"}, 1},
		{"async", []Stream{configured(t, async, 1)}, nil, map[string]string{"consumers": "0", "stream-config": "persist_mode=async"}, 0},
		{"async beside replicated", []Stream{configured(t, async, 1), configured(t, `{"num_replicas": 3}`, 0)}, nil, map[string]string{"consumers": "0"}, 1},
		{
			"not covered", []Stream{configured(t, `{"mirror": {"name": "S"}, "max_age": 3600000000000, "max_bytes": -1}`, 1)}, nil,
			map[string]string{"consumers": "0", "stream-config": "max_age=1h,mirror=true"}, 1,
		},
		{
			"settings merge by key", []Stream{configured(t, async, 1)}, map[string]string{"stream-config": "max_msgs=5"},
			map[string]string{"consumers": "0", "stream-config": "max_msgs=5,persist_mode=async"}, 0,
		},
		{
			"another kind", []Stream{configured(t, `{"max_msgs_per_subject": 5}`, 1, durable)}, map[string]string{"kind": "workqueue"},
			map[string]string{"consumers": "1", "kind": "workqueue"}, 0,
		},
	} {
		found := Found{Server: Server{Streams: test.streams, CurrentRate: 1}, At: now}
		got := Merge(found.Settings(), test.overrides)
		for _, name := range []string{"rate", "streams", "replicas"} {
			delete(got, name)
		}
		if omissions := found.describeOmissions(); !maps.Equal(got, test.want) || len(omissions) != test.omissions {
			t.Errorf("%s: got %v and the notes %q, want %v and %d", test.name, got, omissions, test.want, test.omissions)
		}
	}
}
