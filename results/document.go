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

// ToolName identifies a result file as storebench's.
const ToolName = "storebench"

// MaxFileSize is the max size of a result file in bytes after decompression, far above any real
// run. It is just under a power of two, since the read buffer doubles.
const MaxFileSize = 240 << 20

// Document is a run with its evaluation: what is written to a result file and rendered. Read
// returns only the run, and evaluate.Document recomputes the rest.
type Document struct {
	*Run
	Rules    int      `json:"rules_version"`      // rules version of Verdict; overrides Run.Rules
	Matrices []Matrix `json:"matrices,omitempty"` // one per benchmark operation
	Verdict  Verdict  `json:"verdict"`
}

// Encode returns the document as indented JSON.
func (d Document) Encode() ([]byte, error) {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", " ")
	if err := enc.Encode(d); err != nil {
		return nil, fmt.Errorf("encode result file: %w", err)
	}
	return out.Bytes(), nil
}

// Compress returns data compressed with zstd if name ends in .zst, and unchanged otherwise.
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

// Compressor is the streaming form of Compress.
func Compressor(name string, w io.Writer) (io.WriteCloser, error) {
	if !strings.HasSuffix(name, ".zst") {
		return nopCloser{w}, nil
	}
	return zstd.NewWriter(w, zstd.WithEncoderConcurrency(1))
}

type nopCloser struct{ io.Writer }

func (nopCloser) Close() error { return nil }

// ErrInvalidFile is wrapped by the error for a file that is not a readable result file.
var ErrInvalidFile = errors.New("invalid result file")

// buffers pools read buffers, to reduce garbage when many files are read.
var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// Read reads a result file, compressed or not. name is used in errors.
func Read(name string, in io.Reader) (*Run, error) {
	buffer := buffers.Get().(*bytes.Buffer)
	defer buffers.Put(buffer)
	run, err := read(in, buffer)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", name, ErrInvalidFile, err)
	}
	return run, nil
}

// read decodes in a single pass. encoding/json needs two before Go 1.27, and takes twice as long.
func read(in io.Reader, buffer *bytes.Buffer) (*Run, error) {
	data, err := decompress(in, MaxFileSize, buffer)
	if err != nil {
		return nil, err
	}
	run := &Run{}
	err = safejson.Unmarshal(data, run, jsonv1.FormatDurationAsNano(true))
	if err == nil && run.Tool.Name == ToolName && run.Schema == Schema {
		return run, run.checkSize()
	}
	if tooMany := new(safejson.BudgetError); errors.As(err, &tooMany) {
		return nil, tooMany
	}
	if headerErr := checkHeader(data); headerErr != nil {
		return nil, headerErr
	}
	return nil, describeError(err, len(data))
}

// decompress reads up to limit bytes into data, decompressing them if they are in zstd format. The
// result aliases data.
func decompress(in io.Reader, limit int64, data *bytes.Buffer) ([]byte, error) {
	buffered := bufio.NewReader(in)
	magic, _ := buffered.Peek(4)
	var source io.Reader = buffered
	if bytes.Equal(magic, []byte{0x28, 0xb5, 0x2f, 0xfd}) {
		dec, err := getDecoder()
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
		return nil, fmt.Errorf("larger than %d bytes", limit)
	case err != nil:
		return nil, fmt.Errorf("truncated or corrupt: %w", err)
	}
	text := bytes.TrimRight(data.Bytes(), " \t\r\n") // a truncated file may end in a newline
	if len(text) == 0 {
		return nil, errors.New("file is empty")
	}
	return text, nil
}

// decoders pools zstd decoders, because allocating a window costs more than reading a small file.
var decoders sync.Pool

// getDecoder returns a pooled or new decoder. It has no goroutines, so it need not be closed.
func getDecoder() (*zstd.Decoder, error) {
	if dec, ok := decoders.Get().(*zstd.Decoder); ok {
		return dec, nil
	}
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(MaxFileSize))
}

// errNoRun is the error for other JSON, such as a summary or a comparison.
var errNoRun = errors.New("this JSON holds no run: save one with -o FILE.json (--json prints only a summary)")

// checkHeader decodes only the tool and schema, so that a file of another schema is rejected for
// its version and not for a changed field.
func checkHeader(data []byte) error {
	var head struct {
		Schema *int `json:"schema"`
		Tool   struct {
			Name    string `json:"name"`
			Version string `json:"version"`
		} `json:"tool"`
	}
	err := jsonv2.Unmarshal(data, &head)
	var semantic *jsonv2.SemanticError
	switch {
	case errors.As(err, &semantic):
		return errNoRun
	case err != nil:
		return describeError(err, len(data))
	case head.Tool.Name != ToolName || head.Schema == nil:
		return errNoRun
	case *head.Schema > Schema:
		return fmt.Errorf("unsupported schema %d (written by storebench %s), expected %d: upgrade storebench", *head.Schema, head.Tool.Version, Schema)
	case *head.Schema < Schema:
		return fmt.Errorf("unsupported schema %d (written by storebench %s), expected %d: rerun the check, or read it with storebench %s", *head.Schema, head.Tool.Version, Schema, head.Tool.Version)
	}
	return nil
}

// describeError distinguishes a truncated file, invalid JSON and modified content.
func describeError(err error, length int) error {
	var syntax *jsontext.SyntacticError
	var semantic *jsonv2.SemanticError
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("truncated after %d bytes", length)
	case errors.As(err, &syntax):
		return fmt.Errorf("not JSON (byte %d: %w)", syntax.ByteOffset, syntax.Err)
	case errors.As(err, &semantic):
		path := strings.ReplaceAll(strings.TrimPrefix(string(semantic.JSONPointer), "/"), "/", ".")
		return fmt.Errorf("invalid value at %s, byte %d: %w", path, semantic.ByteOffset, cmp.Or(semantic.Err, errWrongType))
	}
	return err
}

// errWrongType describes a JSON value that does not match its field's type.
var errWrongType = errors.New("wrong type")
