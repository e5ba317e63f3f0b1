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

	"github.com/klauspost/compress/zstd"

	"storebench/internal/text"
)

// ToolName identifies a result file as storebench's.
const ToolName = "storebench"

// Schema is the version of the result file. Read rejects any other.
const Schema = 5

// File is a result file. Exactly one of Check, Plan and Bench is set.
type File struct {
	Schema int  `json:"schema"`
	Tool   Tool `json:"tool"`
	// Verdict is the verdict of a check or a plan at the time of writing. It is for scripts: storebench evaluates the
	// run again.
	Verdict *Status `json:"verdict,omitempty"`
	// RecordedVerdict is the verdict with which the run was first saved, if that differs from Verdict.
	RecordedVerdict *Status `json:"recorded_verdict,omitempty"`
	// Rules is the version of the evaluation rules with which the run was first saved.
	Rules int `json:"rules_version,omitempty"`

	Check *Check `json:"-"` // see StoredFile
	Plan  *Plan  `json:"plan,omitempty"`
	Bench *Bench `json:"bench,omitempty"`
}

// Recording returns the recording of a check or a benchmark, or the recording of a plan's check.
func (f File) Recording() *Recording {
	switch {
	case f.Plan != nil:
		return &f.Plan.Check.Recording
	case f.Bench != nil:
		return &f.Bench.Recording
	}
	return f.Check.Recording()
}

// Runs returns the runs of a check, or the check of a plan and then its trials. A benchmark has no runs.
func (f File) Runs() []*Run {
	switch {
	case f.Plan != nil:
		runs := []*Run{&f.Plan.Check}
		for i := range f.Plan.Trials {
			runs = append(runs, &f.Plan.Trials[i].Run)
		}
		if f.Plan.OtherSync != nil {
			runs = append(runs, &f.Plan.OtherSync.Run)
		}
		return runs
	case f.Bench != nil:
		return nil
	}
	return f.Check.Volumes
}

// Encode returns the file as indented JSON. It fills in the schema and the tool. A run that was read from a file
// keeps every field of that file.
func (f File) Encode() ([]byte, error) {
	f.Schema = Schema
	f.Tool = f.Recording().Tool
	if f.Recording().Saved != nil {
		return f.rewrite()
	}
	return encode(f.stored())
}

// encode returns the content of a result file as indented JSON.
func encode(content any) ([]byte, error) {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", " ")
	if err := enc.Encode(content); err != nil {
		return nil, fmt.Errorf("encode result file: %w", err)
	}
	return out.Bytes(), nil
}

// Compress returns data compressed with zstd if name ends in .zst in any letter case, and unchanged otherwise.
func Compress(name string, data []byte) ([]byte, error) {
	if !strings.HasSuffix(strings.ToLower(name), ".zst") {
		return data, nil
	}
	enc, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true))
	if err != nil {
		return nil, fmt.Errorf("compress %s: %w", name, err)
	}
	return enc.EncodeAll(data, nil), nil
}

// ErrInvalidFile is wrapped by the error for a file that is not a readable result file.
var ErrInvalidFile = errors.New("invalid result file")

// Read reads a result file, compressed or not. name is used in errors.
func Read(name string, in io.Reader) (File, error) {
	f, err := read(in)
	if err != nil {
		return File{}, fmt.Errorf("%s: %w: %w", name, ErrInvalidFile, err)
	}
	return f, nil
}

// read is Read without the file name in its errors.
func read(in io.Reader) (File, error) {
	data, err := readJSON(in)
	if err != nil {
		return File{}, err
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return File{}, errors.New("file is empty")
	}
	f, err := decode(data)
	if err != nil || f.Schema != Schema || f.Tool.Name != ToolName {
		return File{}, cmp.Or(checkHeader(data), err)
	}
	if f.Check == nil && f.Plan == nil && f.Bench == nil {
		return File{}, ErrNoRun
	}
	f.Recording().Saved = data
	f.Recording().RecordedVerdict = cmp.Or(f.RecordedVerdict, f.Verdict)
	return f, f.migrate()
}

// zstdMagic is the start of a zstd frame (RFC 8878).
var zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}

// readJSON returns the text of a result file, which may be in zstd format. It returns an error if that text exceeds a
// limit.
func readJSON(in io.Reader) ([]byte, error) {
	if err := text.CheckSize(in, maxFileSize); err != nil {
		return nil, err
	}
	buffered := bufio.NewReader(in)
	magic, err := buffered.Peek(len(zstdMagic))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if !bytes.Equal(magic, zstdMagic) {
		return io.ReadAll(io.TeeReader(text.Decode(buffered), new(limitChecker)))
	}
	compressed, err := text.ReadAll(buffered, maxFileSize)
	if err != nil {
		return nil, err
	}
	return decompress(compressed)
}

// decompress returns the text in zstd data. It decompresses twice, so that a text which exceeds a limit is never held
// in memory.
func decompress(compressed []byte) ([]byte, error) {
	decoder, err := zstd.NewReader(bytes.NewReader(compressed),
		zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(uint64(maxFileSize)))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	if _, err := io.Copy(new(limitChecker), text.Decode(explainedDecoder{decoder})); err != nil {
		return nil, err
	}
	if err := decoder.Reset(bytes.NewReader(compressed)); err != nil {
		return nil, err
	}
	return text.ReadAll(decoder, maxFileSize)
}

// explainedDecoder says in its errors what they mean for the file.
type explainedDecoder struct{ decoder *zstd.Decoder }

func (d explainedDecoder) Read(p []byte) (int, error) {
	n, err := d.decoder.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("truncated or corrupt: %w", err)
	}
	return n, err
}

// ErrNoRun is wrapped by the error for other JSON, such as a summary or a comparison.
var ErrNoRun = errors.New("this JSON holds no run: save one with -o FILE.json " +
	"(the summary of --json, the requirements or a comparison cannot be read)")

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
	err := json.Unmarshal(data, &head)
	var syntax *json.SyntaxError
	switch {
	case errors.As(err, &syntax):
		return fmt.Errorf("truncated or not JSON (byte %d: %w)", syntax.Offset, err)
	case err != nil && head.Tool.Name == ToolName:
		return err
	case head.Tool.Name != ToolName || head.Schema == nil:
		return ErrNoRun
	case *head.Schema == Schema:
		return nil
	}
	advice := "upgrade storebench"
	if *head.Schema < Schema {
		advice = "rerun the check, or read it with storebench " + head.Tool.Version
	}
	return fmt.Errorf("unsupported schema %d (written by storebench %s), expected %d: %s",
		*head.Schema, head.Tool.Version, Schema, advice)
}
