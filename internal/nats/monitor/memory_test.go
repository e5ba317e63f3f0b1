package monitor

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"testing"

	"storebench/internal/safejson"
)

// endlessReader is an infinite reader: head, then part formatted with an increasing number.
type endlessReader struct {
	head, part string
	n          int
	rest       []byte
}

func (e *endlessReader) Read(to []byte) (int, error) {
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

// TestDecodeMemoryLimit checks that decoding stays within its budget, allowing for runtime overhead.
func TestDecodeMemoryLimit(t *testing.T) {
	const budget = 16 << 20
	for name, tt := range map[string]struct {
		in   io.Reader
		into any
	}{
		"groups":            {&endlessReader{head: `{"":{"":{}`, part: `,"%d":{"peers":{"a":{}}}`}, &map[string]map[string]Group{}},
		"errors":            {&endlessReader{head: `{"":{"":{}`, part: `,"%d":{"wal_error":{"a":[{"a":"%[1]d"}]}}`}, &map[string]map[string]Group{}},
		"accounts":          {&endlessReader{head: `{"":{}`, part: `,"%d":{"a":{}}`}, &map[string]map[string]Group{}},
		"streams":           {&endlessReader{head: `{"account_details":[{"stream_detail":[{}`, part: `,{"name":"%d","cluster":{"replicas":[{}]},"config":{},"consumer_detail":[{}]}`}, &Jsz{}},
		"names":             {&endlessReader{head: `{"account_details":[{}`, part: `,{"name":"%01000d"}`}, &Jsz{}},
		"one long name":     {&endlessReader{head: `{"server_name":"`, part: `%d`}, &Varz{}},
		"one long number":   {&endlessReader{head: `{"mem":1`, part: `%d`}, &Varz{}},
		"one unknown field": {&endlessReader{head: `{"x":"`, part: `%d`}, &Varz{}},
		"queues":            {&endlessReader{head: `{"":{}`, part: `,"%d":{}`}, &map[string]Queue{}},
	} {
		t.Run(name, func(t *testing.T) {
			before := liveHeapBytes()
			memory := safejson.NewMemory(budget)
			err := memory.Decode(tt.in, tt.into)
			retained := liveHeapBytes() - before
			t.Logf("%d MB retained of %d MB: %v", retained>>20, budget>>20, err)
			if err == nil || errors.Is(err, io.EOF) || retained > 2*budget {
				t.Errorf("Decode = %v with %d MB retained, want an error within the budget", err, retained>>20)
			}
			runtime.KeepAlive(tt.into)
		})
	}
}

func liveHeapBytes() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
