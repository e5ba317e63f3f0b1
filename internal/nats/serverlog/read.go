package serverlog

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
)

// Read gives each line of a log as an event, in their order, until the log ends
// or reading it fails. It gives a line as soon as it is whole, so it can follow a
// running server through a pipe; a last line without an end is given as well, and
// blank ones are not. A crash waits for a line that shows whose it is.
// What containerd wrote as several parts is one line again, and so is JSON with indents, and a warning that was wrapped in a short log. It
// holds one line of at most MaxLine bytes, and of its parts as many again.
func (p Parser) Read(r io.Reader, each func(Event)) error {
	in := bufio.NewReaderSize(r, readSize)
	p.programs, p.said, p.last = programs{}, Memo[said]{}, &heading{}
	var parts partial
	take, end := p.taking(each)
	defer end()
	takeAll := func(first wrapped, more []wrapped) {
		take(first)
		for _, w := range more {
			take(w)
		}
	}
	var held record
	lines := 0
	give := func(read []byte) {
		line := string(read)
		if held.lines != nil {
			taken, more := held.add(chomp(line))
			if !more {
				held.release(p, takeAll)
			}
			if taken {
				return
			}
		}
		if string(bytes.TrimSpace(read)) == "{" {
			held.lines = []string{chomp(line)}
			return
		}
		if lines++; lines <= pasted && !p.Server {
			line = rejoined(line, in)
		}
		takeAll(p.unwrap(line))
	}
	for {
		line, err := nextLine(in)
		if line = parts.join(line); len(bytes.TrimSpace(line)) > 0 {
			give(line)
		}
		if err == nil {
			continue
		}
		if rest := parts.rest(); len(rest) > 0 {
			give(rest)
		}
		if held.lines != nil {
			held.release(p, takeAll)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		return fmt.Errorf("read the server's log: %w", err)
	}
}

// tailHeader is the file whose lines follow, where tail prints several: as one word, and the same for rotated ones.
func tailHeader(line string) (name string, is bool) {
	if name, is = strings.CutPrefix(line, "==> "); !is || !strings.HasSuffix(name, " <==") {
		return "", false
	}
	name, _, _ = strings.Cut(strings.TrimSuffix(name, " <=="), ".log")
	if pod := ofPod.FindStringSubmatch(name); pod != nil {
		name = pod[1]
	}
	return printable(strings.Join(strings.Fields(strings.ReplaceAll(name, "/", " ")), "-"), maxName), true
}

// ofPod finds the pod in the path of a container's log: kubelet numbers a file for each of its lives.
var ofPod = regexp.MustCompile(`([^/_]+)_[0-9a-f-]+/[^/]+/\d+$`)

// readSize is how much is read at once; longer lines are put together.
const readSize = 64 << 10

// nextLine is the next line as far as MaxLine, valid until the next call.
func nextLine(in *bufio.Reader) ([]byte, error) {
	line, err := in.ReadSlice('\n')
	if !errors.Is(err, bufio.ErrBufferFull) {
		return line, err
	}
	long := bytes.Clone(line)
	for errors.Is(err, bufio.ErrBufferFull) {
		line, err = in.ReadSlice('\n')
		long = append(long, line[:min(len(line), MaxLine-len(long))]...)
	}
	return long, err
}

// partial holds what containerd cut into parts: all but the last are marked P.
type partial struct{ held []byte }

var partPattern = regexp.MustCompile(`^(\S{20,40} std(?:out|err) )([PF]) `)

// join is the whole line that ends with this one; nil while parts are missing. The
// parts of the two streams may alternate, but nats-server uses one.
func (p *partial) join(line []byte) []byte {
	if p.held == nil && (bytes.IndexByte(line, ' ') < 20 || !bytes.Contains(line[:min(len(line), 64)], []byte(" P "))) { // costs less than the pattern
		return line
	}
	m := partPattern.FindSubmatchIndex(line)
	if m == nil {
		return line
	}
	more := line[m[1]:]
	if p.held == nil {
		p.held = append(bytes.Clone(line[:m[4]]), "F "...)
	}
	p.held = append(p.held, more[:min(len(more), MaxLine-len(p.held))]...)
	if line[m[4]] == 'P' {
		p.held = bytes.TrimRight(p.held, "\r\n")
		return nil
	}
	return p.rest()
}

// rest gives away what is held.
func (p *partial) rest() []byte {
	held := p.held
	p.held = nil
	return held
}
