package jsload

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Every kind of consumer receives what the publisher counts as due, with the time at which it was sent.
func TestDeliveries(t *testing.T) {
	watcher := jetstream.ConsumerConfig{AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true, Replicas: 1}
	for name, tt := range map[string]struct {
		w    Workload
		want int64 // of 12 publishes
	}{
		"push":           {Workload{Consumers: 4}, 12},
		"pull":           {Workload{Consumers: 4, Fanout: 2, PullBatch: 5}, 24},
		"watchers":       {Workload{Consumers: 6, Fanout: 3, Keys: 100, Consumer: watcher}, 36},
		"batches":        {Workload{Consumers: 2, AtomicBatch: 10}, 120},
		"an idle stream": {Workload{Consumers: 1}, 6},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			s, err := server.NewServer(&server.Options{DontListen: true, JetStream: true, StoreDir: t.TempDir(), NoLog: true, NoSigs: true})
			must(err)
			s.Start()
			defer s.Shutdown()
			nc, err := nats.Connect("", nats.InProcessServer(s))
			must(err)
			js, err := jetstream.New(nc)
			must(err)
			w, start := tt.w, time.Now()
			w.Name, w.Subject, w.Streams, w.Rate = "TEST", "test", 2, 1
			for i := range w.Streams {
				_, err := js.CreateStream(t.Context(), w.StreamConfig(i))
				must(err)
			}
			received := make(chan []byte, 1000)
			consumers := Consumers{Clients: []jetstream.JetStream{js}, Observe: func(_ int, payload []byte) { received <- payload }}
			defer consumers.Stop()
			must(consumers.Start(t.Context(), w))
			p := NewPublisher(w, []byte("x"), js)
			p.Timestamps = true
			for n := range int64(12) {
				_, err := p.Publish(n)
				must(err)
			}
			if got := p.Deliveries.Load(); got != tt.want {
				t.Fatalf("%d deliveries are due, want %d", got, tt.want)
			}
			for range tt.want {
				if sent, ok := SentAt(<-received); !ok || sent.Before(start) || sent.After(time.Now()) {
					t.Fatalf("sent at %v, in a test that began at %v", sent, start)
				}
			}
		})
	}
}

// Callers recognize their own timeout by its cause, which the error of the last request must not hide.
func TestStartReturnsCause(t *testing.T) {
	s, err := server.NewServer(&server.Options{DontListen: true, NoLog: true, NoSigs: true})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	defer s.Shutdown()
	nc, err := nats.Connect("", nats.InProcessServer(s))
	if err != nil {
		t.Fatal(err)
	}
	timeout := errors.New("timeout")
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	_, subscribeErr := nc.Subscribe("$JS.API.CONSUMER.>", func(*nats.Msg) { cancel(timeout) })
	js, err := jetstream.New(nc)
	if err := errors.Join(subscribeErr, err); err != nil {
		t.Fatal(err)
	}
	consumers := Consumers{Clients: []jetstream.JetStream{js}}
	defer consumers.Stop()
	if err := consumers.Start(ctx, Workload{Name: "TEST", Subject: "test", Streams: 1, Consumers: 1, Rate: 1, PullBatch: 1}); !errors.Is(err, timeout) {
		t.Errorf("got %v, want the cause", err)
	}
}
