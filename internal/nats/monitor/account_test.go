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

// TestAccount: an account tells of more streams than one answer has, with their consumers.
func TestAccount(t *testing.T) {
	s := started(t, "")
	nc, err := nats.Connect(clientURL(s, "app"))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	const many = 300 // an answer has 256
	for i := range many {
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
	all, missing, err := client.Streams(t.Context(), true)
	if err != nil || len(all) != many || missing != nil {
		t.Fatalf("%d streams, %v missing, %v", len(all), missing, err)
	}
	consumers := 0
	for _, one := range all {
		consumers += len(one.Consumers)
	}
	if consumers != 2 {
		t.Errorf("%d consumers", consumers)
	}
}

// TestAccountRefuses: who may not ask is told why.
func TestAccountRefuses(t *testing.T) {
	s := started(t, fmt.Sprintf(`accounts {
  APP { jetstream: enabled, users: [ { user: app, password: %[1]s, permissions: { publish: "elsewhere" } } ] }
  SYSTEM { users: [ { user: system, password: %[1]s } ] }
}`, secret))
	for user, want := range map[string]string{"system": "JetStream not enabled for account", "app": "the user may not publish to $JS.API.>"} {
		client, err := Connect(Login{URL: clientURL(s, user)})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		go func() { // a forbidden request gets no reply, so end it once the server has objected
			for client.nc.LastError() == nil && ctx.Err() == nil {
				time.Sleep(time.Millisecond)
			}
			stop()
		}()
		if _, _, err := client.Streams(ctx, false); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", user, err, want)
		}
	}
}
