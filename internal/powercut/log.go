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

	"storebench/internal/sys/volume"
)

// Line is a line of the log: JSON behind its checksum, so that no line counts that arrived in
// part. Numbers stand for all operations up to them: who is late says less often more.
type Line struct {
	Test string `json:"test"` // its id
	// At is when it was told, in seconds since the test began; a clock that is set does not
	// change it.
	At    float64 `json:"at"`
	Begin *Begin  `json:"begin,omitempty"` // in the first line
	// Durable is up to which operation each kind was acknowledged to be durable, and Written up to
	// which one it was only written. What did not change is left out.
	Durable map[string]uint64 `json:"durable,omitempty"`
	Written map[string]uint64 `json:"written,omitempty"`
	// End is why the test ended before the power did.
	End string `json:"end,omitempty"`
}

// Begin is what is known when a test begins.
type Begin struct {
	Version string             `json:"version"` // storebench's
	Started time.Time          `json:"started"`
	Boot    string             `json:"boot,omitempty"` // the start of the machine; empty where it has no name
	Volume  volume.Fingerprint `json:"volume"`
	// Dir is the directory that was named, and Inode its number in the file system.
	Dir   string `json:"dir"`
	Inode uint64 `json:"inode"`
	// Changed is when that directory last got or lost a file: the test's own directory.
	Changed time.Time `json:"changed"`
	// Unseen is where on the volume no JetStream data could be looked for.
	Unseen []string `json:"unseen,omitempty"`
}

// Encode returns the line with its end.
func (l Line) Encode() ([]byte, error) {
	text, err := json.Marshal(l)
	if err != nil {
		return nil, fmt.Errorf("encode a line of the log: %w", err)
	}
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(text), text), nil
}

// parseLine reads a line without its end.
func parseLine(text []byte) (l Line, whole bool) {
	sum, rest, _ := bytes.Cut(bytes.TrimSpace(text), []byte(" "))
	want, err := strconv.ParseUint(string(sum), 16, 32)
	if err != nil || uint32(want) != crc32.ChecksumIEEE(rest) {
		return l, false
	}
	err = json.Unmarshal(rest, &l)
	return l, err == nil && l.Test != ""
}

// maxLine is the length in bytes of the longest line that can be one of the log's.
const maxLine = 64 << 10

// Log is what a witness has kept of one or several tests, one after the other.
type Log struct {
	Tests []*Test `json:"tests"`
	// Broken counts lines that are cut, damaged or somebody else's.
	Broken int `json:"broken,omitempty"`
}

// Test is what a log has of a test, which ends with a power cut.
type Test struct {
	ID      string             `json:"id"`
	Begin   *Begin             `json:"begin,omitempty"` // nil where the log does not have its beginning
	Durable map[string]History `json:"durable"`         // by kind
	Written map[string]History `json:"written"`
	Last    float64            `json:"last"` // when it was last heard of, in seconds
	End     string             `json:"end,omitempty"`
}

// Read adds what a file has. An error is the reader's: no content is one.
func (l *Log) Read(from io.Reader) error {
	in := bufio.NewReaderSize(from, maxLine)
	for {
		text, err := in.ReadSlice('\n')
		if line, whole := parseLine(text); whole {
			l.test(line.Test).add(line)
		} else if len(bytes.TrimSpace(text)) > 0 {
			l.Broken++
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return fmt.Errorf("read the log: %w", err)
		}
	}
}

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

// History is when which operation of a kind was told, the newest last.
type History []Told

// Told is an operation, and when it was told: in seconds since the test began.
type Told struct {
	At float64 `json:"at"`
	N  uint64  `json:"n"`
}

// fine is how far apart in seconds two entries of a History are at least, but for the newest, and
// maxHistory is how many entries are remembered at least: those of five minutes.
const (
	fine       = 0.05
	maxHistory = 6000
)

func (h History) add(at float64, n uint64) History {
	last := len(h) - 1
	switch {
	case n <= h.newest().N:
		return h
	case last > 0 && h[last].At-h[last-1].At < fine:
		h[last] = Told{at, n}
		return h
	case len(h) == 2*maxHistory:
		h = h[:copy(h, h[maxHistory:])]
	}
	return append(h, Told{at, n})
}

// newest is the last one told; the zero value for none.
func (h History) newest() Told {
	if len(h) == 0 {
		return Told{}
	}
	return h[len(h)-1]
}

// when an operation was told: the end for one that was not, and the first that is remembered for one
// before that.
func (h History) when(n uint64) float64 {
	for _, t := range h {
		if t.N >= n {
			return t.At
		}
	}
	return h.newest().At
}
