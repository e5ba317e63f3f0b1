package monitor

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"testing"

	"storebench/internal/safejson"
)

// endless is an infinite reader: head, then part formatted with an increasing number.
type endless struct {
	head, part string
	n          int
	rest       []byte
}

func (e *endless) Read(to []byte) (int, error) {
	if len(e.rest) == 0 {
		if e.rest = fmt.Appendf(nil, e.part, e.n); e.n == 0 {
			e.rest = []byte(e.head)
		}
		e.n++
	}
	n := copy(to, e.rest)
	e.rest = e.rest[n:]
	return n, nil
}

// TestMemory checks that decoding stays within its budget, allowing for runtime overhead.
func TestMemory(t *testing.T) {
	const budget = 16 << 20
	for name, tt := range map[string]struct {
		in   io.Reader
		into any
	}{
		"groups":          {&endless{head: `{"":{"":{}`, part: `,"%d":{"peers":{"a":{}}}`}, &map[string]map[string]Group{}},
		"errors":          {&endless{head: `{"":{"":{}`, part: `,"%d":{"wal_error":{"a":[{"a":"%[1]d"}]}}`}, &map[string]map[string]Group{}},
		"accounts":        {&endless{head: `{"":{}`, part: `,"%d":{"a":{}}`}, &map[string]map[string]Group{}},
		"streams":         {&endless{head: `{"account_details":[{"stream_detail":[{}`, part: `,{"name":"%d","cluster":{"replicas":[{}]},"config":{},"consumer_detail":[{}]}`}, &Jsz{}},
		"names":           {&endless{head: `{"account_details":[{}`, part: `,{"name":"%01000d"}`}, &Jsz{}},
		"one long name":   {&endless{head: `{"server_name":"`, part: `%d`}, &Varz{}},
		"one long number": {&endless{head: `{"mem":1`, part: `%d`}, &Varz{}},
		"one long skip":   {&endless{head: `{"x":"`, part: `%d`}, &Varz{}},
		"queues":          {&endless{head: `{"":{}`, part: `,"%d":{}`}, &map[string]Queue{}},
	} {
		t.Run(name, func(t *testing.T) {
			before := heap()
			memory := safejson.NewMemory(budget)
			err := memory.Decode(tt.in, tt.into)
			retained := heap() - before
			t.Logf("%d MB retained of %d MB: %v", retained>>20, budget>>20, err)
			if err == nil || errors.Is(err, io.EOF) || retained > 2*budget {
				t.Errorf("%d MB retained, %v", retained>>20, err)
			}
			runtime.KeepAlive(tt.into)
		})
	}
}

func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
