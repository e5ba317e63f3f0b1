package monitor

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func TestStreamsPaginates(t *testing.T) {
	s := startServer(t, "")
	nc, err := nats.Connect(clientURL(s, "app"))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	const numStreams = 300 // a page holds 256
	for i := range numStreams {
		if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: fmt.Sprint("S", i), Subjects: []string{fmt.Sprint("s", i)}}); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 {
		if _, err := js.CreateConsumer(t.Context(), "S7", jetstream.ConsumerConfig{}); err != nil {
			t.Fatal(err)
		}
	}
	client, err := Connect(Login{URL: clientURL(s, "app")})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	all, missing, err := client.Streams(t.Context())
	if err != nil || len(all) != numStreams || missing != nil {
		t.Fatalf("Streams = %d streams, %v missing, %v; want %d streams", len(all), missing, err, numStreams)
	}
	consumers := 0
	for _, stream := range all {
		consumers += len(stream.Consumers)
	}
	if consumers != 2 {
		t.Errorf("got %d consumers, want 2", consumers)
	}
}

func TestStreamsErrors(t *testing.T) {
	s := startServer(t, fmt.Sprintf(`accounts {
  APP { jetstream: enabled, users: [ { user: app, password: %[1]s, permissions: { publish: "elsewhere" } } ] }
  SYSTEM { users: [ { user: system, password: %[1]s } ] }
}`, secret))
	for user, want := range map[string]string{"system": "JetStream not enabled for account", "app": "the user may not publish to $JS.API.>"} {
		client, err := Connect(Login{URL: clientURL(s, user)})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		go func() { // a forbidden request gets no reply, so cancel it once the permissions error arrives
			for client.nc.LastError() == nil && ctx.Err() == nil {
				time.Sleep(time.Millisecond)
			}
			cancel()
		}()
		if _, _, err := client.Streams(ctx); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", user, err, want)
		}
	}
}
