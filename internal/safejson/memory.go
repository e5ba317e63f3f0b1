package safejson

import (
	"bufio"
	"fmt"
	"io"
	"sync/atomic"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Memory is a budget shared by several decodings. It is safe for concurrent use.
type Memory struct {
	limit     int64
	remaining atomic.Int64
}

// NewMemory returns a budget of limit bytes.
func NewMemory(limit int64) *Memory {
	m := &Memory{limit: limit}
	m.remaining.Store(limit)
	return m
}

// Decode decodes a stream with the semantics of encoding/json, without retaining the input. After
// an error, into holds a partial value that is no longer charged to the budget, so the caller
// should discard it.
func (m *Memory) Decode(in io.Reader, into any) error {
	r := &tokenLimiter{in: bufio.NewReaderSize(in, 64<<10)}
	r.decoder = jsontext.NewDecoder(r, v1Options)
	b := budget{memory: m, streaming: true}
	err := b.result(jsonv2.UnmarshalDecode(r.decoder, into, v1Options, b.option()))
	if err != nil {
		m.remaining.Add(b.used)
	}
	return err
}

// maxToken is the max length of a string or number in bytes, since the decoder buffers it whole.
const maxToken = 1 << 20

// tokenLimiter fails the decoder's read if a token exceeds maxToken.
type tokenLimiter struct {
	in      io.Reader
	decoder *jsontext.Decoder
	read    int64
}

func (t *tokenLimiter) Read(p []byte) (int, error) {
	if t.read-t.decoder.InputOffset() > maxToken {
		return 0, fmt.Errorf("input has a string or number longer than %d MiB", maxToken>>20)
	}
	n, err := t.in.Read(p)
	t.read += int64(n)
	return n, err
}
