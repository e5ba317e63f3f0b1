package results

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"
	"github.com/klauspost/compress/zstd"

	"storebench/internal/safejson"
)

// ToolName stands in every run document, so that a reader knows its own.
const ToolName = "storebench"

// MaxDocument bounds what a reader takes, in bytes after decompression: the largest run is a
// small part of it. It is a little less than a power of two, since the buffer doubles.
const MaxDocument = 240 << 20

// Document is a run with what it says of the volume: what is written and what reports tell.
// Read takes the run alone from a file, and evaluate.Document finds the rest anew.
type Document struct {
	*Run
	Rules    int      `json:"judging_rules"`      // those of this verdict, in the place of the run's
	Matrices []Matrix `json:"matrices,omitempty"` // of a benchmark, one per operation
	Verdict  Verdict  `json:"verdict"`
}

// Encode returns the document as indented JSON.
func (d Document) Encode() ([]byte, error) {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", " ")
	if err := enc.Encode(d); err != nil {
		return nil, fmt.Errorf("encode the run: %w", err)
	}
	return out.Bytes(), nil
}

// Compress returns data in zstd's format if the file's name ends in .zst, and
// as it is otherwise.
func Compress(name string, data []byte) ([]byte, error) {
	if !strings.HasSuffix(name, ".zst") {
		return data, nil
	}
	enc, err := zstd.NewWriter(nil)
	if err != nil {
		return nil, fmt.Errorf("compress %s: %w", name, err)
	}
	return enc.EncodeAll(data, nil), nil
}

// Compressor packs in the same way what is written to it.
func Compressor(name string, to io.Writer) (io.WriteCloser, error) {
	if !strings.HasSuffix(name, ".zst") {
		return unpacked{to}, nil
	}
	return zstd.NewWriter(to, zstd.WithEncoderConcurrency(1))
}

type unpacked struct{ io.Writer }

func (unpacked) Close() error { return nil }

// ErrDocument is in the error of a file that is no run document that this
// program can read.
var ErrDocument = errors.New("not a readable run document")

// buffers are at rest, so that reading many documents makes little garbage.
var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// Read reads a run document, compressed or not. name is for the error.
func Read(name string, in io.Reader) (*Run, error) {
	buffer := buffers.Get().(*bytes.Buffer)
	defer buffers.Put(buffer)
	run, err := read(in, buffer)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", name, ErrDocument, err)
	}
	return run, nil
}

// read goes through a document once, which encoding/json does not before Go 1.27: that takes
// twice as long.
func read(in io.Reader, buffer *bytes.Buffer) (*Run, error) {
	data, err := plain(in, MaxDocument, buffer)
	if err != nil {
		return nil, err
	}
	run := &Run{}
	err = safejson.Unmarshal(data, run, jsonv1.FormatDurationAsNano(true))
	if err == nil && run.Tool.Name == ToolName && run.Schema == Schema {
		return run, run.checkSize()
	}
	if tooMany := new(safejson.TooMany); errors.As(err, &tooMany) {
		return nil, tooMany
	}
	if other := recognise(data); other != nil {
		return nil, other
	}
	return nil, explain(err, len(data))
}

// plain reads all of in, at most limit bytes, and decompresses it where it is
// zstd's. What it returns is the buffer's.
func plain(in io.Reader, limit int64, data *bytes.Buffer) ([]byte, error) {
	buffered := bufio.NewReader(in)
	magic, _ := buffered.Peek(4)
	var source io.Reader = buffered
	if bytes.Equal(magic, []byte{0x28, 0xb5, 0x2f, 0xfd}) {
		dec, err := newDecoder()
		if err != nil {
			return nil, err
		}
		defer decoders.Put(dec)
		if err := dec.Reset(buffered); err != nil {
			return nil, err
		}
		source = dec
	}
	data.Reset()
	_, err := data.ReadFrom(io.LimitReader(source, limit+1))
	switch {
	case errors.Is(err, zstd.ErrDecoderSizeExceeded), errors.Is(err, zstd.ErrWindowSizeExceeded), int64(data.Len()) > limit:
		return nil, fmt.Errorf("it is larger than %d bytes, which no run is", limit)
	case err != nil:
		return nil, fmt.Errorf("it is cut short or damaged: %w", err)
	}
	text := bytes.TrimRight(data.Bytes(), " \t\r\n") // a file cut short may end with a line's end
	if len(text) == 0 {
		return nil, errors.New("it is empty")
	}
	return text, nil
}

// decoders are at rest: each has a window of its own, which costs more to make than a small
// document to read.
var decoders sync.Pool

// newDecoder is one from decoders, or a new one. It has no goroutine that has to be ended.
func newDecoder() (*zstd.Decoder, error) {
	if dec, rests := decoders.Get().(*zstd.Decoder); rests {
		return dec, nil
	}
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(MaxDocument))
}

var errForeign = errors.New("it is JSON, but no run of storebench")

// recognise reads only what says whose document it is, so that one of another schema is
// refused by its number and not by a field that moved.
func recognise(data []byte) error {
	var head struct {
		Schema *int `json:"schema"`
		Tool   struct {
			Name    string `json:"name"`
			Version string `json:"version"`
		} `json:"tool"`
	}
	err := jsonv2.Unmarshal(data, &head)
	var other *jsonv2.SemanticError
	switch {
	case errors.As(err, &other):
		return errForeign
	case err != nil:
		return explain(err, len(data))
	case head.Tool.Name != ToolName || head.Schema == nil:
		return errForeign
	case *head.Schema > Schema:
		return fmt.Errorf("its schema is %d (written by storebench %s), this program reads %d: use a newer storebench", *head.Schema, head.Tool.Version, Schema)
	case *head.Schema < Schema:
		return fmt.Errorf("its schema is %d (written by storebench %s), this program reads %d: run the check again, or use storebench %s for it", *head.Schema, head.Tool.Version, Schema, head.Tool.Version)
	}
	return nil
}

// explain tells a file cut short from one that is no JSON, and from one that
// somebody changed.
func explain(err error, length int) error {
	var syntax *jsontext.SyntacticError
	var other *jsonv2.SemanticError
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("it is cut short after %d bytes", length)
	case errors.As(err, &syntax):
		return fmt.Errorf("it is not JSON (byte %d: %w)", syntax.ByteOffset, syntax.Err)
	case errors.As(err, &other):
		place := strings.ReplaceAll(strings.TrimPrefix(string(other.JSONPointer), "/"), "/", ".")
		return fmt.Errorf("it was changed or damaged: at %s, byte %d, %w", place, other.ByteOffset, cmp.Or(other.Err, errType))
	}
	return err
}

var errType = errors.New("stands a value of another type")
