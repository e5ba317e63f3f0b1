// Package heap sorts a heap profile of a nats-server by what the memory is for: the
// buffers of a catch-up, the consumers' messages, Raft's entries. It reads what Go's
// runtime writes (net/http/pprof, `nats server request profile heap`).
//
// A profile shows what lived at the last finished garbage collection, in samples of half
// a megabyte, and books a buffer of a pool to whoever made it first, not to whoever holds
// it now. What it does not show is what was allocated since, what was freed and not yet
// given back to the system, stacks, and the program itself; see Stats.
package heap

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/google/pprof/profile"
	"github.com/klauspost/compress/gzip"
)

// Profile is a heap profile by factor.
type Profile struct {
	Bytes   int64   `json:"bytes"` // in use
	Factors []Share `json:"factors"`
	Unknown []Stack `json:"unknown,omitempty"` // stacks that no rule knows, the largest first
	Rest    int64   `json:"unknown_bytes"`     // of all of these
}

// Share is what one factor has of a profile.
type Share struct {
	Factor
	Bytes  int64 `json:"bytes"`
	Stacks int   `json:"stacks"`
}

// Stack is where memory was allocated, the allocating function first, the package paths
// cut.
type Stack struct {
	Bytes     int64    `json:"bytes"`
	Functions []string `json:"functions"`
}

// maxUnknown is how many unknown stacks are told.
const maxUnknown = 20

const (
	// maxProfile bounds a profile once it is unpacked; one of a server with 100,000 groups has
	// a few megabytes. Each of the smallest samples takes a hundred times its size in memory.
	maxProfile = 8 << 20
	// maxStacks bounds the names in all stacks together, in bytes: a few samples may name the
	// same place again and again.
	maxStacks = 128 << 20
)

// ErrNotHeap is in the error of what is no heap profile of a nats-server.
var ErrNotHeap = errors.New("this is no heap profile of a nats-server")

// Read reads a profile as Go writes it, packed with gzip or not.
func Read(r io.Reader) (*Profile, error) {
	in := bufio.NewReader(r)
	magic, err := in.Peek(2)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	var plain io.Reader = in
	if bytes.Equal(magic, []byte{0x1f, 0x8b}) {
		if plain, err = gzip.NewReader(in); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNotHeap, err)
		}
	}
	data, err := io.ReadAll(io.LimitReader(plain, maxProfile+1))
	switch {
	case errors.Is(err, gzip.ErrChecksum), errors.Is(err, gzip.ErrHeader), errors.Is(err, io.ErrUnexpectedEOF):
		return nil, fmt.Errorf("%w: it is cut or damaged: %w", ErrNotHeap, err)
	case err != nil:
		return nil, err
	case len(data) > maxProfile:
		return nil, fmt.Errorf("%w: it is larger than %d MiB", ErrNotHeap, maxProfile>>20)
	case bytes.HasPrefix(data, []byte("heap profile:")):
		return nil, fmt.Errorf("%w as it is needed: it was taken as text, so take it again without debug=1", ErrNotHeap)
	case len(data) == 0:
		return nil, fmt.Errorf("%w: it is empty", ErrNotHeap)
	}
	p, err := profile.ParseUncompressed(data)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotHeap, err)
	}
	return sorted(p)
}

// sorted sorts the samples of a profile by factor.
func sorted(p *profile.Profile) (*Profile, error) {
	inUse := slices.IndexFunc(p.SampleType, func(t *profile.ValueType) bool { return t.Type == "inuse_space" && t.Unit == "bytes" })
	if inUse < 0 {
		return nil, fmt.Errorf("%w: it has no bytes in use, but %s", ErrNotHeap, typesOf(p))
	}
	names := make(map[uint64][]string, len(p.Location)) // of each location
	sizes := make(map[uint64]int, len(p.Location))      // of the names
	ours := false
	for _, l := range p.Location {
		for _, line := range l.Line {
			if line.Function == nil || line.Function.Name == "" {
				continue
			}
			ours = ours || strings.HasPrefix(line.Function.Name, serverPackage)
			name := short(line.Function.Name)
			names[l.ID] = append(names[l.ID], name)
			sizes[l.ID] += len(name) + perName
		}
	}
	switch {
	case len(names) == 0 && len(p.Location) > 0:
		return nil, fmt.Errorf("%w that can be read: it has addresses and no names of functions", ErrNotHeap)
	case !ours:
		return nil, fmt.Errorf("%w: no function in it is nats-server's", ErrNotHeap)
	}
	out := &Profile{}
	shares := make([]Share, len(factors))
	unknown := map[string]*Stack{}
	told := 0
	for _, s := range p.Sample {
		bytes := s.Value[inUse]
		if bytes <= 0 {
			continue
		}
		var stack []string
		for _, l := range s.Location {
			if told += sizes[l.ID]; told > maxStacks {
				return nil, fmt.Errorf("%w: its stacks have over %d MiB of names", ErrNotHeap, maxStacks>>20)
			}
			stack = append(stack, names[l.ID]...)
		}
		out.Bytes += bytes
		if i := factorOf(stack); i >= 0 {
			shares[i].Bytes += bytes
			shares[i].Stacks++
			continue
		}
		out.Rest += bytes
		key := strings.Join(stack, "\n")
		if unknown[key] == nil {
			unknown[key] = &Stack{Functions: stack}
		}
		unknown[key].Bytes += bytes
	}
	for i, s := range shares {
		if s.Factor = factors[i]; s.Bytes > 0 {
			out.Factors = append(out.Factors, s)
		}
	}
	slices.SortStableFunc(out.Factors, func(a, b Share) int { return cmp.Compare(b.Bytes, a.Bytes) })
	for _, s := range unknown {
		out.Unknown = append(out.Unknown, *s)
	}
	slices.SortFunc(out.Unknown, func(a, b Stack) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), slices.Compare(a.Functions, b.Functions))
	})
	out.Unknown = out.Unknown[:min(len(out.Unknown), maxUnknown)]
	return out, nil
}

// perName is what a name takes in a list beside its text, in bytes.
const perName = 16

func typesOf(p *profile.Profile) string {
	var all []string
	for _, t := range p.SampleType {
		all = append(all, fmt.Sprintf("%q", t.Type))
	}
	return strings.Join(all, ", ")
}

// short cuts the path of a function's package: "server.(*stream).runCatchup.func3". What
// is in brackets, the types of a generic function, goes, since it holds paths as well.
func short(name string) string {
	if at := strings.IndexByte(name, '['); at >= 0 {
		if end := strings.LastIndexByte(name, ']'); end > at {
			name = name[:at] + name[end+1:]
		}
	}
	return name[strings.LastIndexByte(name, '/')+1:]
}
