package workload

import (
	"slices"
	"testing"
	"time"

	"storebench/internal/text/units"

	"github.com/google/go-cmp/cmp"
)

var syncAlways = Server{SyncInterval: SyncAlways}

// of returns a normalized workload.
func of(s Server, groups ...StreamGroup) Workload {
	w := Workload{Server: s, Streams: groups}.Clone()
	w.Normalize()
	return w
}

// defaultGroup returns the streams of the default profile.
func defaultGroup() StreamGroup {
	return StreamGroup{Count: 4, Rate: 1000, Size: 1024, Consumers: []ConsumerGroup{{Count: 43}}}
}

// mixed returns a busy R1 stream, R3 work queues, and KV buckets with watchers and a durable consumer.
func mixed() Workload {
	return of(Server{},
		StreamGroup{
			Name: "events", Rate: 5000, Size: 200, Replicas: 1, Stored: 8 << 20,
			Consumers: []ConsumerGroup{{Count: 2}}, NotCovered: []string{"stream sources"},
		},
		StreamGroup{
			Name: "jobs", Count: 2, Rate: 100, Size: 4096,
			Config: StreamConfig{Retention: RetentionWorkQueue}, Consumers: []ConsumerGroup{{Count: 8}},
		},
		StreamGroup{
			Name: "kv", Count: 3, Rate: 10, Size: 1024, Stored: 2 << 20, Config: StreamConfig{MaxMsgsPerSubject: 1},
			Consumers:  []ConsumerGroup{{Count: 9, Fanout: 3, Config: Watcher()}, {Count: 1}},
			NotCovered: []string{"stream mirror", "stream sources"},
		})
}

func TestTotals(t *testing.T) {
	w := mixed()
	if w.Rate() != 5110 || w.StreamCount() != 6 || w.ConsumerCount() != 20 || w.Stored() != 10<<20 {
		t.Errorf("%v msg/s, %d streams, %d consumers, %v", w.Rate(), w.StreamCount(), w.ConsumerCount(), w.Stored())
	}
	if got := w.NotCovered(); !slices.Equal(got, []string{"stream mirror", "stream sources"}) {
		t.Errorf("NotCovered() = %q, want each setting once", got)
	}
	if events := w.Only("events"); !w.Replicated() || events.Replicated() {
		t.Errorf("replicated: %v, and the R1 stream alone: %v", w.Replicated(), events.Replicated())
	}
}

func TestRaftGroups(t *testing.T) {
	for name, tt := range map[string]struct {
		w    Workload
		want int
	}{
		"default":      {of(Server{}, defaultGroup()), 48},
		"no consumers": {of(Server{}, StreamGroup{Count: 20}), 21},
		"R1":           {mixed().Only("events"), 1},
		"watchers":     {mixed().Only("kv"), 1 + 3 + 1},
		"all groups":   {mixed(), 1 + 2 + 8 + 3 + 1},
	} {
		if got := tt.w.RaftGroups(); got != tt.want {
			t.Errorf("%s: RaftGroups() = %d, want %d", name, got, tt.want)
		}
	}
}

// A subject leads back to its group.
func TestScope(t *testing.T) {
	w := mixed()
	for i, g := range w.Streams {
		only := w.Only(w.Scope(i))
		if !cmp.Equal(only.Streams, []StreamGroup{g}) || only.Scope(0) != "" {
			t.Errorf("subject %q has the groups %+v, and alone the subject %q", w.Scope(i), only, only.Scope(0))
		}
	}
	for _, scope := range []string{"", "server-1"} {
		if got := w.Only(scope); !cmp.Equal(got, w) {
			t.Errorf("Only(%q) = %+v, want all groups", scope, got)
		}
	}
}

func TestNormalize(t *testing.T) {
	got := of(Server{Cipher: CipherNone, SyncInterval: SyncInterval(DefaultSyncInterval)},
		StreamGroup{
			Config: StreamConfig{
				Retention: RetentionLimits, PersistMode: PersistDefault, Compression: CompressionNone,
			},
			Consumers: []ConsumerGroup{{}, {Count: 1, Config: ConsumerConfig{AckPolicy: AckExplicit}}},
		},
		StreamGroup{Consumers: []ConsumerGroup{{Config: Watcher()}}, NotCovered: []string{"stream allow_atomic"}},
		StreamGroup{AtomicBatch: 10, NotCovered: []string{"stream allow_atomic", "stream mirror"}})
	want := Workload{Streams: []StreamGroup{
		{Count: 1, Replicas: 3, Consumers: []ConsumerGroup{{Count: 1}}},
		{Count: 1, Replicas: 3, NotCovered: []string{"stream allow_atomic"}},
		{Count: 1, Replicas: 3, AtomicBatch: 10, NotCovered: []string{"stream mirror"}},
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestScaled(t *testing.T) {
	at := func(rate float64) Workload {
		return Workload{Streams: []StreamGroup{{
			Count: 3, Rate: rate, GetRate: 2 * rate, EraseRate: rate, Keys: 70, Stored: 1 << 30, WorkingSet: 1 << 20,
			Consumers: []ConsumerGroup{{Count: 50, Fanout: 2, ReplayRate: 4 * rate}},
		}}}
	}
	w := at(100)
	for factor, rate := range map[float64]float64{1: 100, 1.1: 110, 12.34: 1234, 0.001: 0.1} {
		if diff := cmp.Diff(at(rate), w.At(Scenario{Rate: factor})); diff != "" {
			t.Errorf("Scaled(%v) (-want +got):\n%s", factor, diff)
		}
	}
	if diff := cmp.Diff(at(100), w); diff != "" {
		t.Errorf("the original changed:\n%s", diff)
	}
}

func TestSetKind(t *testing.T) {
	g := defaultGroup()
	for _, kind := range []string{KindKV, KindWorkQueue, KindInterest, KindKV, KindStream} {
		g.SetKind(kind)
		watches, hasKeys := g.Consumers[0].Config == Watcher(), g.EffectiveKeys() == DefaultKeys
		if g.Config.Kind() != kind || watches != (kind == KindKV) || hasKeys != (kind == KindKV) {
			t.Errorf("SetKind(%s) made %+v", kind, g)
		}
	}
}

func TestScaledStoredFollowsMaxAge(t *testing.T) {
	const hour = units.Duration(time.Hour)
	for config, want := range map[StreamConfig]units.Size{
		{}: 1e6, {MaxBytes: 1e7}: 1e6, {MaxAge: hour}: 10e6,
		{MaxAge: hour, MaxMsgs: 7200}: 7200 * (1024 + 64), // ten times its 919 messages would exceed max_msgs
	} {
		w := of(Server{}, StreamGroup{Rate: 1, Size: 1024, Stored: 1e6, Config: config})
		if got := w.At(Scenario{Rate: 10}).Stored(); got != want {
			t.Errorf("%+v: %v stored, want %v", config, got, want)
		}
	}
}

func TestSetRate(t *testing.T) {
	for name, tt := range map[string]struct{ before, want []float64 }{
		"rates keep their proportions":    {[]float64{10, 0, 30}, []float64{150, 0, 450}},
		"without rates, streams are even": {[]float64{0, 0, 0}, []float64{100, 200, 300}},
	} {
		var w Workload
		for i, rate := range tt.before {
			w.Streams = append(w.Streams, StreamGroup{Count: i + 1, Rate: rate})
		}
		w.SetRate(600)
		for i, g := range w.Streams {
			if g.Rate != tt.want[i] {
				t.Errorf("%s: group %d has %v msg/s, want %v", name, i, g.Rate, tt.want[i])
			}
		}
	}
}
