package rehearsal

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	// atOnce is how many messages are asked for at a time, and answerWait how long for their headers.
	atOnce     = 5000
	answerWait = 5 * time.Second
)

// read reads each message of the stream from the server, without its payload, and returns how many
// there are. It tells at each sign of life.
func (p plain) read(ctx context.Context, tell func(uint64)) (n uint64, err error) {
	nc, err := nats.Connect("nats://"+clients, nats.UserInfo(p.Account, p.Account))
	if err != nil {
		return 0, fmt.Errorf("log in: %w", err)
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		return 0, err
	}
	consumer, err := js.CreateConsumer(ctx, p.Name, jetstream.ConsumerConfig{AckPolicy: jetstream.AckNonePolicy, HeadersOnly: true, MemoryStorage: true})
	if err != nil {
		return 0, err
	}
	for left := consumer.CachedInfo().NumPending; left > 0; {
		batch, err := consumer.Fetch(int(min(left, atOnce)), jetstream.FetchMaxWait(answerWait))
		if err != nil {
			return n, err
		}
		got := uint64(0)
		for m := range batch.Messages() {
			got++
			if meta, err := m.Metadata(); err == nil {
				left = meta.NumPending
			}
		}
		if got == 0 { // the server passes over what it cannot read
			break
		}
		n += got
		tell(n)
	}
	return n, nil
}
