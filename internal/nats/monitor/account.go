package monitor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"storebench/internal/safejson"
)

// AccountStream is a stream as its account sees it, wherever it is stored.
type AccountStream struct {
	Config struct {
		Name string `json:"name"`
		StreamConfig
	} `json:"config"`
	Created   time.Time   `json:"created"`
	State     StreamState `json:"state"`
	Cluster   *Cluster    `json:"cluster"` // nil of a server that is in no cluster
	Consumers []Consumer  `json:"-"`
}

// Connected is the server that the client is connected to, and its version.
func (s *System) Connected() (name, version string) {
	return s.nc.ConnectedServerName(), s.nc.ConnectedServerVersion()
}

// Streams are those of the account that the client is in, with their consumers where they are asked for.
// missing are those that did not answer.
func (s *System) Streams(ctx context.Context, consumers bool) (all []AccountStream, missing []string, err error) {
	missing, err = s.list(ctx, "STREAM.LIST", func(memory *safejson.Memory, page []byte) (int, error) {
		var of struct {
			Streams []AccountStream `json:"streams"`
		}
		err := memory.Decode(bytes.NewReader(page), &of)
		all = append(all, of.Streams...)
		return len(of.Streams), err
	})
	for i := range all {
		if err != nil || !consumers || all[i].State.Consumers == 0 {
			continue
		}
		var silent []string
		silent, err = s.list(ctx, "CONSUMER.LIST."+all[i].Config.Name, func(memory *safejson.Memory, page []byte) (int, error) {
			var of struct {
				Consumers []Consumer `json:"consumers"`
			}
			err := memory.Decode(bytes.NewReader(page), &of)
			all[i].Consumers = append(all[i].Consumers, of.Consumers...)
			return len(of.Consumers), err
		})
		for _, name := range silent {
			missing = append(missing, all[i].Config.Name+" > "+name)
		}
	}
	return all, missing, err
}

// list asks for all pages of a list.
func (s *System) list(ctx context.Context, what string, read func(*safejson.Memory, []byte) (int, error)) (missing []string, err error) {
	memory := safejson.NewMemory(mostKept)
	for offset := 0; ; {
		answer, err := s.request(ctx, what, map[string]int{"offset": offset})
		if err != nil {
			return missing, err
		}
		var page struct {
			Total   int      `json:"total"`
			Missing []string `json:"missing"`
		}
		if err := json.Unmarshal(answer, &page); err != nil {
			return missing, fmt.Errorf("ask for %s: %w", what, err)
		}
		missing = append(missing, page.Missing...)
		n, err := read(memory, answer)
		if offset += n; err != nil || n == 0 || offset >= page.Total {
			return missing, err
		}
	}
}

// apiError is what JetStream's API answers in the place of what was asked for.
type apiError struct {
	Code        int    `json:"err_code"`
	Description string `json:"description"`
}

func (e *apiError) Error() string { return e.Description }

// request asks JetStream's API of the account.
func (s *System) request(ctx context.Context, what string, question any) ([]byte, error) {
	body, _ := json.Marshal(question) // of numbers and strings
	reply, err := s.nc.RequestWithContext(ctx, s.api+what, body)
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		return nil, fmt.Errorf("ask for %s: the account has no JetStream, or the context names another domain", what)
	case err != nil && errors.Is(s.nc.LastError(), nats.ErrPermissionViolation):
		return nil, fmt.Errorf("ask for %s: %w: the user may not publish to %s>", what, ErrRefused, s.api)
	case err != nil:
		return nil, fmt.Errorf("ask for %s: %w", what, err)
	}
	var failed struct {
		Error *apiError `json:"error"`
	}
	if err := json.Unmarshal(reply.Data, &failed); err != nil {
		return nil, fmt.Errorf("ask for %s: %w", what, err)
	}
	if failed.Error != nil {
		return nil, fmt.Errorf("ask for %s: %w", what, failed.Error)
	}
	return reply.Data, nil
}
