package workload

import (
	"container/list"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/text/units"
)

func TestUnreachedLimitPerSubjectChangesNothing(t *testing.T) {
	const day = units.Duration(24 * time.Hour)
	for name, g := range map[string]StreamGroup{
		"a week":     {Count: 4, Rate: 5000, Config: StreamConfig{MaxMsgsPerSubject: 1_000_000, MaxAge: 7 * day}},
		"given keys": {Rate: 2000, Keys: 100_000, Config: StreamConfig{MaxMsgsPerSubject: 10_000, MaxAge: day}},
		"63 years":   {Rate: 5000, Config: StreamConfig{MaxMsgsPerSubject: 1e9}},
		"max_bytes":  {Rate: 500, Keys: 20_000, Config: StreamConfig{MaxMsgsPerSubject: 50, MaxBytes: 200e6}},
		"max_msgs":   {Rate: 500, Config: StreamConfig{MaxMsgsPerSubject: 1000, MaxMsgs: 5e6}},
		"stored":     {Rate: 500, Stored: 100 << 30, Config: StreamConfig{MaxMsgsPerSubject: 100_000}},
		"a lagging consumer": {
			Rate: 500, Config: StreamConfig{MaxMsgsPerSubject: 100_000, MaxAge: day},
			Consumers: []ConsumerGroup{{Count: 1, Lag: day / 2}},
		},
		"a queue": {
			Rate: 500, Config: StreamConfig{MaxMsgsPerSubject: 100_000, MaxAge: day, Retention: RetentionWorkQueue},
			Consumers: []ConsumerGroup{{Count: 1, Lag: day / 2}},
		},
	} {
		g.Size = 1024
		limited := of(Server{Memory: 512 << 20}, g)
		g.Config.MaxMsgsPerSubject = 0
		plain := of(limited.Server, g)
		if diff := cmp.Diff(plain.Demand(), limited.Demand()); diff != "" {
			t.Errorf("%s (-without the limit +with it):\n%s", name, diff)
		}
		if limited.HasRandomReads() || limited.Streams[0].EffectiveKeys() != g.Keys {
			t.Errorf("%s is treated as a KV bucket", name)
		}
	}
}

// While a few messages reach the limit per subject, retention and lagging consumers still read the rest.
func TestDemandAsLimitPerSubjectComesWithinReach(t *testing.T) {
	g := StreamGroup{
		Rate: 1000, Size: 16 << 10, Keys: 10_000, Config: StreamConfig{MaxAge: units.Duration(time.Hour)},
		Consumers: []ConsumerGroup{{Count: 1, Lag: units.Duration(10 * time.Minute)}},
	}
	server := Server{Memory: 8 << 30}
	plain := of(server, g).Demand()
	g.Config.MaxMsgsPerSubject = 430 // the mean subject has 360 messages
	d := of(server, g).Demand()
	if d.RandomReads == 0 || math.Abs(d.ReadThroughput-d.RandomReads-plain.ReadThroughput) > 1 || d.Space > 1.01*plain.Space {
		t.Errorf("got %+v, want a few random reads besides %+v", d, plain)
	}
}

// The model does not understate the overwrites of a simulated stream with max_msgs, and is at most a quarter of the
// messages above them.
func TestOverwriteShare(t *testing.T) {
	const keys = 500
	for _, limit := range []int{1, 5, 100} {
		for _, fill := range []float64{0.3, 0.6, 0.9, 1} {
			config := StreamConfig{MaxMsgsPerSubject: limit, MaxMsgs: int(fill * keys * float64(limit))}
			g := StreamGroup{Count: 1, Rate: 1, Size: 100, Keys: keys, Config: config}
			got := g.overwriteRate()
			if want := simulateOverwrites(keys, config); got < want-0.02 || got > want+0.25 {
				t.Errorf("limit %d, %v full: %.3f of the messages overwrite, want %.3f", limit, fill, got, want)
			}
		}
	}
}

// simulateOverwrites returns the fraction of the messages to random keys that find their key at its limit.
func simulateOverwrites(keys int, config StreamConfig) float64 {
	const warmup, measured = 200_000, 100_000
	random := rand.New(rand.NewPCG(1, 2))
	stream := list.New()
	histories := make([][]*list.Element, keys)
	removeOldestOf := func(key int) {
		stream.Remove(histories[key][0])
		histories[key] = histories[key][1:]
	}
	overwrites := 0
	for n := range warmup + measured {
		if n == warmup {
			overwrites = 0
		}
		key := random.IntN(keys)
		histories[key] = append(histories[key], stream.PushBack(key))
		if len(histories[key]) > config.MaxMsgsPerSubject {
			removeOldestOf(key)
			overwrites++
		} else if stream.Len() > config.MaxMsgs {
			removeOldestOf(stream.Front().Value.(int))
		}
	}
	return float64(overwrites) / measured
}

// Without another limit, the given keys reach their limit, whatever is stored today.
func TestLimitPerSubjectIsReachedInTime(t *testing.T) {
	g := StreamGroup{Rate: 1000, Size: 1024, Keys: 1e6, Stored: 10 << 30, Config: StreamConfig{MaxMsgsPerSubject: 100}}
	if got := of(Server{}, g).RandomReads()[0].Overwrites; got != g.Rate {
		t.Errorf("%v overwrites per second, want %v", got, g.Rate)
	}
}
