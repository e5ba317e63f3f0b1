package safejson

import (
	"bufio"
	"fmt"
	"io"
	"sync/atomic"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Memory is what the values of several texts may take together. It is safe for concurrent use.
type Memory struct {
	most int64
	left atomic.Int64
}

// NewMemory is so many bytes.
func NewMemory(most int64) *Memory {
	m := &Memory{most: most}
	m.left.Store(most)
	return m
}

// Decode reads a value as encoding/json does, while its text comes, and keeps nothing of the text.
// With an error what was read before it is in the value, and takes nothing of the memory: let go of
// it soon.
func (m *Memory) Decode(in io.Reader, into any) error {
	text := &tokens{in: bufio.NewReaderSize(in, 64<<10)}
	text.decoder = jsontext.NewDecoder(text, asV1)
	b := budget{memory: m, alone: true}
	err := b.explain(jsonv2.UnmarshalDecode(text.decoder, into, asV1, b.counting()))
	if err != nil {
		m.left.Add(b.taken)
	}
	return err
}

// longest is more than a string or a number of a real text has, in bytes. The decoder holds it whole.
const longest = 1 << 20

// tokens reads a text for a decoder and ends where a string or a number does not.
type tokens struct {
	in      io.Reader
	decoder *jsontext.Decoder
	read    int64
}

func (t *tokens) Read(to []byte) (int, error) {
	if t.read-t.decoder.InputOffset() > longest {
		return 0, fmt.Errorf("a string or a number in it is longer than %d MB", longest>>20)
	}
	n, err := t.in.Read(to)
	t.read += int64(n)
	return n, err
}
