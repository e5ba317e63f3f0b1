package powercut

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strconv"
	"time"
)

// Line is one record of the log. It is encoded as a checksum and JSON, so that a partial line is
// ignored. An operation number covers all earlier ones, so lines can be coalesced or lost.
type Line struct {
	Test string `json:"test"` // ID
	// At is the time since the start of the test in seconds, by the monotonic clock.
	At    float64 `json:"at"`
	Begin *Begin  `json:"begin,omitempty"` // in the first line
	// Durable holds, by kind, the last operation acknowledged as durable, and Written the last one that was
	// only written. Unchanged kinds are omitted.
	Durable map[string]uint64 `json:"durable,omitempty"`
	Written map[string]uint64 `json:"written,omitempty"`
	// End is why the test ended, if it did so before the power loss.
	End string `json:"end_reason,omitempty"`
}

// Begin describes a test at its start.
type Begin struct {
	Version string    `json:"version"` // of storebench
	Started time.Time `json:"started"`
	BootID  string    `json:"boot_id,omitempty"` // empty if the system has none
	// Dir is the directory that the user named, and Inode its inode number.
	Dir   string `json:"dir"`
	Inode uint64 `json:"inode"`
	// ModTime is the modification time of Dir after the scratch directory was created in it.
	ModTime time.Time `json:"mtime"`
	// Unsearched lists the paths on the volume that could not be searched for JetStream data.
	Unsearched []string `json:"unsearched,omitempty"`
}

// Encode returns the line with its checksum and a newline.
func (l Line) Encode() ([]byte, error) {
	text, err := json.Marshal(l)
	if err != nil {
		return nil, fmt.Errorf("encode log line: %w", err)
	}
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(text), text), nil
}

// parseLine decodes a line and reports whether it is intact.
func parseLine(text []byte) (l Line, ok bool) {
	sum, rest, _ := bytes.Cut(bytes.TrimSpace(text), []byte(" "))
	want, err := strconv.ParseUint(string(sum), 16, 32)
	if err != nil || uint32(want) != crc32.ChecksumIEEE(rest) {
		return l, false
	}
	err = json.Unmarshal(rest, &l)
	return l, err == nil && l.Test != ""
}

// maxLine is the maximum length of a line in bytes.
const maxLine = 64 << 10

// Log holds the records of one or more consecutive tests, as saved on another machine.
type Log struct {
	Tests []*Test `json:"tests"`
	// InvalidLines counts the lines that are truncated, corrupt or from another program.
	InvalidLines int `json:"invalid_lines,omitempty"`
}

// Test is the log of one test, which ends with a power loss.
type Test struct {
	ID      string             `json:"id"`
	Begin   *Begin             `json:"begin,omitempty"` // nil if the first line is missing
	Durable map[string]History `json:"durable"`         // by kind
	Written map[string]History `json:"written"`
	Last    float64            `json:"last"` // time of the last line, in seconds
	End     string             `json:"end_reason,omitempty"`
}

// Read adds the lines from r. It returns only errors of r; invalid lines are counted in InvalidLines.
func (l *Log) Read(r io.Reader) error {
	in := bufio.NewReaderSize(r, maxLine)
	for {
		text, err := in.ReadSlice('\n')
		if line, ok := parseLine(text); ok {
			l.test(line.Test).add(line)
		} else if len(bytes.TrimSpace(text)) > 0 {
			l.InvalidLines++
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return fmt.Errorf("read the log: %w", err)
		}
	}
}

// test returns the test with the given ID, adding it if it is new.
func (l *Log) test(id string) *Test {
	for _, t := range l.Tests {
		if t.ID == id {
			return t
		}
	}
	t := &Test{ID: id, Durable: map[string]History{}, Written: map[string]History{}}
	l.Tests = append(l.Tests, t)
	return t
}

// add merges a line into the test.
func (t *Test) add(l Line) {
	if l.Begin != nil {
		t.Begin = l.Begin
	}
	if l.End != "" {
		t.End = l.End
	}
	t.Last = max(t.Last, l.At)
	for kind, n := range l.Durable {
		t.Durable[kind] = t.Durable[kind].add(l.At, n)
	}
	for kind, n := range l.Written {
		t.Written[kind] = t.Written[kind].add(l.At, n)
	}
}

// History records when the operations of one kind were reported, oldest first.
type History []Ack

// Ack is an operation number and the time it was reported, in seconds since the start of the test.
type Ack struct {
	At float64 `json:"at"`
	N  uint64  `json:"n"`
}

// A History keeps its entries historyResolution seconds apart, except for the newest, and retains at
// least minHistory of them: five minutes.
const (
	historyResolution = 0.05
	minHistory        = 6000
)

// add records that operation n was reported at the given time, unless a later one is already known.
func (h History) add(at float64, n uint64) History {
	last := len(h) - 1
	switch {
	case n <= h.newest().N:
		return h
	case last > 0 && h[last].At-h[last-1].At < historyResolution:
		h[last] = Ack{at, n}
		return h
	case len(h) == 2*minHistory:
		h = h[:copy(h, h[minHistory:])]
	}
	return append(h, Ack{at, n})
}

// newest returns the last entry, or the zero value.
func (h History) newest() Ack {
	if len(h) == 0 {
		return Ack{}
	}
	return h[len(h)-1]
}

// timeOf returns when operation n was reported, clamped to the retained entries.
func (h History) timeOf(n uint64) float64 {
	for _, t := range h {
		if t.N >= n {
			return t.At
		}
	}
	return h.newest().At
}
