package jsload

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// response is the answer to a request, and its delay.
type response struct {
	after time.Duration
	err   error
}

var dropped = response{after: time.Hour}

// scriptedAPI gives its responses in order, and drops all later requests.
type scriptedAPI struct {
	jetstream.StreamManager
	responses []response
	requests  atomic.Int32
}

func (a *scriptedAPI) CreateOrUpdateStream(ctx context.Context, _ jetstream.StreamConfig) (jetstream.Stream, error) {
	next := dropped
	index := int(a.requests.Add(1)) - 1
	if index < len(a.responses) {
		next = a.responses[index]
	}
	select {
	case <-time.After(next.after):
		return nil, next.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestCreateStream(t *testing.T) {
	var (
		success  = response{}
		late     = response{after: RequestTimeout - time.Second}
		noLeader = response{err: &jetstream.APIError{ErrorCode: 10008}}
		rejected = response{err: jetstream.ErrStreamNameAlreadyInUse}
	)
	tests := map[string]struct {
		responses []response
		want      error
	}{
		"answered":                      {[]response{success}, nil},
		"no meta leader yet":            {[]response{noLeader, noLeader, success}, nil},
		"dropped once":                  {[]response{dropped, success}, nil},
		"dropped during an election":    {[]response{dropped, dropped, dropped, dropped, success}, nil},
		"only the first answered, late": {[]response{late}, nil},
		"rejected":                      {[]response{rejected, success}, rejected.err},
		"never answered":                {nil, context.DeadlineExceeded},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), RequestTimeout)
				defer cancel()
				err := CreateStream(ctx, &scriptedAPI{responses: test.responses}, jetstream.StreamConfig{})
				if !errors.Is(err, test.want) {
					t.Errorf("got %v, want %v", err, test.want)
				}
				if test.want == nil && ctx.Err() != nil {
					t.Error("waited for the dropped requests")
				}
			})
		})
	}
}
