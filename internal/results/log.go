package results

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"storebench/internal/text"
	"storebench/internal/text/units"
)

// Delimiters of a result file in a log.
const (
	logBegin = "-----BEGIN STOREBENCH RUN-----"
	logEnd   = "-----END STOREBENCH RUN-----"
)

// logLineLength is the number of base64 characters per line.
const logLineLength = 120

// EncodeLog encodes the file for a container's log: compressed, in base64, between two
// delimiter lines. FromLog decodes it.
func (f File) EncodeLog() ([]byte, error) {
	data, err := f.Encode()
	if err != nil {
		return nil, err
	}
	compressed, err := Compress(".zst", data)
	if err != nil {
		return nil, err
	}
	encoded := base64.StdEncoding.EncodeToString(compressed)
	var out bytes.Buffer
	fmt.Fprintln(&out, logBegin)
	for part := range slices.Chunk([]byte(encoded), logLineLength) {
		fmt.Fprintf(&out, "%s\n", part)
	}
	fmt.Fprintln(&out, logEnd)
	return out.Bytes(), nil
}

// LogResult is a check found in a log. Exactly one field is set.
type LogResult struct {
	Run *Check
	Err error
}

// FromLog returns every run in a log and ignores other lines. Lines may have the prefixes of
// kubectl logs (--prefix, --timestamps), and with --prefix the lines of several pods may be
// interleaved. A truncated or damaged run has its own error; the returned error is a read error, or wraps
// ErrLogTooLarge.
func FromLog(name string, in io.Reader) ([]LogResult, error) {
	blocks, err := scanLogBlocks(in)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	var found []LogResult
	for _, block := range blocks {
		run, err := block.decode(fmt.Sprintf("%s, line %d", name, block.line))
		found = append(found, LogResult{Run: run, Err: err})
	}
	return found, nil
}

// scanLogBlocks returns the encoded runs in a log, in the order in which they begin.
func scanLogBlocks(in io.Reader) ([]*logBlock, error) {
	lines := bufio.NewScanner(text.Decode(in))
	lines.Buffer(nil, int(maxLogLine))
	lines.Split(scanLongLines())
	openByPod := map[string]*logBlock{}
	var blocks []*logBlock
	var encoded units.Size
	for number := 1; lines.Scan(); number++ {
		line := strings.TrimRight(lines.Text(), "\r ")
		pod := podPrefix(line)
		block := openByPod[pod]
		switch {
		case strings.HasSuffix(line, logBegin):
			block = &logBlock{line: number}
			openByPod[pod] = block
			blocks = append(blocks, block)
		case block == nil:
			// The pod has no open block, so the line is other output.
		case strings.HasSuffix(line, logEnd):
			block.ended = true
			delete(openByPod, pod)
		default:
			// Base64 has no spaces, so everything up to the last space is a prefix.
			payload := line[strings.LastIndexByte(line, ' ')+1:]
			block.text.WriteString(payload)
			encoded += units.Size(len(payload))
		}
		if len(blocks) > maxLogRuns {
			return nil, fmt.Errorf("%w: it has more than %s runs", ErrLogTooLarge, units.Comma(maxLogRuns))
		}
		if encoded > maxLogEncoded {
			return nil, fmt.Errorf("%w: its runs take more than %s", ErrLogTooLarge, maxLogEncoded)
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return nil, fmt.Errorf("%w: a line is longer than %s", ErrLogTooLarge, maxLogLine)
	}
	return blocks, lines.Err()
}

// scanLongLines splits lines as bufio.ScanLines does, but remembers how far it has searched. bufio.ScanLines searches an
// unfinished line from its start after each read, which takes quadratic time for a long one.
func scanLongLines() bufio.SplitFunc {
	searched := 0
	return func(data []byte, atEOF bool) (advance int, line []byte, err error) {
		if !atEOF && bytes.IndexByte(data[searched:], '\n') < 0 {
			searched = len(data)
			return 0, nil, nil
		}
		searched = 0
		return bufio.ScanLines(data, atEOF)
	}
}

// Limits on a log. Its other lines are not kept, so it may have any number of those.
const (
	maxLogLine    units.Size = 16 << 20  // other programs may write long lines
	maxLogEncoded units.Size = 128 << 20 // the base64 of all runs
	maxLogRuns               = 1000
)

// ErrLogTooLarge is wrapped by the error for a log that exceeds a limit.
var ErrLogTooLarge = errors.New("the log exceeds a limit")

// logBlock accumulates the lines of one encoded run.
type logBlock struct {
	line  int // line number of the opening delimiter
	text  strings.Builder
	ended bool
}

// ErrTruncated is wrapped by the error for a run without its closing delimiter.
var ErrTruncated = errors.New("missing end marker: fetch the whole log (kubectl logs --tail=-1)")

// decode returns the run in the block. name is used in errors.
func (b *logBlock) decode(name string) (*Check, error) {
	if !b.ended {
		return nil, fmt.Errorf("%s: %w: %w", name, ErrInvalidFile, ErrTruncated)
	}
	compressed, err := base64.StdEncoding.DecodeString(b.text.String())
	if err != nil {
		return nil, fmt.Errorf("%s: %w: missing or corrupt line: %w", name, ErrInvalidFile, err)
	}
	f, err := Read(name, bytes.NewReader(compressed))
	if err == nil && f.Check == nil {
		err = fmt.Errorf("%s: %w: it is not a check", name, ErrInvalidFile)
	}
	return f.Check, err
}

// podPrefix returns the pod prefix that kubectl logs --prefix adds, or "".
func podPrefix(line string) string {
	if !strings.HasPrefix(line, "[") {
		return ""
	}
	prefix, _, closed := strings.Cut(line, "] ")
	if !closed {
		return ""
	}
	return prefix
}
