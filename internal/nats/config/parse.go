package config

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/conf"

	"storebench/internal/nats/natsfs"
)

// block is what stands between two braces, or in a whole file.
type block struct {
	settings map[string]setting // by the key as written
	// holes are the places of included files that could not be read: their keys may be
	// missing.
	holes []hole
}

// setting is a key with its value: a string, a bool, an int64, a float64, a time.Time, a
// []any, a *block, or a hole.
type setting struct {
	key      string // lower case
	value    any
	position string // file:line:position of the key
	twice    bool   // an earlier one of the same name does not count
}

// hole stands for what could not be known: a variable that is not set, an included file
// that cannot be read.
type hole struct{ position, reason string }

// What a configuration may have, a file that is included several times counted each time.
const (
	maxConfigFiles = 1000
	maxConfigBytes = 8 << 20 // of one that the user names
	maxConfigDepth = 100     // blocks and lists within each other
)

// syntaxTree reads configuration files by the items of nats-server's lexer, as its parser
// does (conf/parse.go), and goes on where that would stop: where a variable is not set or
// an included file cannot be read there is a hole. Errors hold positions, and no value.
type syntaxTree struct {
	Source

	reading []string // the files under way, the outermost first
	files   int      // that were included
	bytes   int64    // of all files
	// Holes are all that were met, in the order of the files.
	holes []hole
}

// file reads a file and all that it includes.
func (t *syntaxTree) file(path string) (*block, error) {
	data, err := t.text(path)
	if err != nil {
		return nil, unreadableError{err}
	}
	if t.bytes += int64(len(data)); t.bytes > t.Most {
		return nil, fmt.Errorf("%s: with this file the configuration has over %d MB, which none has", filepath.Clean(path), t.Most>>20)
	}
	t.reading = append(t.reading, filepath.Clean(path))
	defer func() { t.reading = t.reading[:len(t.reading)-1] }()
	f := fileReader{tree: t, path: path, whole: &block{settings: map[string]setting{}}}
	f.open = []*unclosed{{block: f.whole}}
	return f.whole, f.read(string(data))
}

// unreadableError is why a file could not be read.
type unreadableError struct{ reason error }

func (e unreadableError) Error() string { return "read configuration: " + e.reason.Error() }
func (e unreadableError) Unwrap() error { return e.reason }

// namedByUser is the source of a configuration that the user names.
var namedByUser = Source{Variable: os.LookupEnv, Open: openRegular, Most: maxConfigBytes}

// openRegular opens a file that the user names, and no pipe, which may never end.
func openRegular(path string) (*os.File, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("not a regular file")
	}
	return os.Open(path)
}

// text reads a file, and of one that is longer than it may be a byte more than that; its errors do
// not name it.
func (t *syntaxTree) text(path string) (data []byte, err error) {
	if text, has := t.Files[path]; has {
		return []byte(text), nil
	} else if t.Files != nil {
		return nil, fs.ErrNotExist
	}
	file, err := t.Open(path)
	if err == nil {
		defer file.Close()
		data, err = io.ReadAll(io.LimitReader(file, t.Most-t.bytes+1))
	}
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err
	}
	return data, err
}

// unclosed is a block or a list that is not closed yet.
type unclosed struct {
	block *block // nil for a list
	list  []any
	key   *setting // of the block, that has no value yet
}

// fileReader reads one file.
type fileReader struct {
	tree  *syntaxTree
	path  string
	whole *block
	open  []*unclosed // the innermost last
}

func (f *fileReader) top() *unclosed { return f.open[len(f.open)-1] }

func (f *fileReader) position(it natsfs.Token) string { return positionOf(f.path, it.Line, it.Pos) }

// read walks over the items of a file's text. nats-server's lexer panics on some texts.
func (f *fileReader) read(text string) (err error) {
	var it natsfs.Token
	defer func() {
		if recover() != nil {
			err = f.invalid(it, text, "")
		}
	}()
	next := natsfs.Lex(text)
	for {
		it = next()
		switch it.Type {
		case natsfs.ItemEOF:
			if key := f.top().key; key != nil && key.key != "}" { // JSON ends so
				return f.invalid(it, text, "a key has no value")
			}
			return nil
		case natsfs.ItemError:
			return f.invalid(it, text, lexerReason(it.Value))
		}
		if err := f.item(it); err != nil {
			return err
		}
	}
}

// errConfigInvalid is what every file has that nats-server would not read.
var errConfigInvalid = errors.New("not valid as a nats-server configuration")

// invalid says where a file is not valid, why, and what it may be instead.
func (f *fileReader) invalid(it natsfs.Token, text, reason string) error {
	parts := []string{positionOf(f.path, max(it.Line, 1), it.Pos), errConfigInvalid.Error()}
	if reason != "" {
		parts = append(parts, reason)
	}
	if hint := foreign(text); hint != "" {
		parts = append(parts, hint)
	}
	return invalidError(strings.Join(parts, ": "))
}

type invalidError string

func (e invalidError) Error() string        { return string(e) }
func (e invalidError) Is(target error) bool { return target == errConfigInvalid }

// item takes one item of the file.
func (f *fileReader) item(it natsfs.Token) error {
	if len(f.open) > maxConfigDepth {
		return fmt.Errorf("%s: over %d blocks and lists within each other", f.position(it), maxConfigDepth)
	}
	switch it.Type {
	case natsfs.ItemText, natsfs.ItemCommentStart:
	case natsfs.ItemKey:
		if f.top().key != nil {
			return noValue(*f.top().key)
		}
		f.top().key = &setting{key: it.Value, position: f.position(it)}
	case natsfs.ItemMapStart:
		f.open = append(f.open, &unclosed{block: &block{settings: map[string]setting{}}})
	case natsfs.ItemArrayStart:
		f.open = append(f.open, &unclosed{list: []any{}})
	case natsfs.ItemMapEnd, natsfs.ItemArrayEnd:
		return f.close(it)
	case natsfs.ItemInclude:
		return f.include(it)
	case natsfs.ItemVariable:
		return f.set(it, f.variable(it))
	default:
		if it.Type == natsfs.ItemInteger && unknownUnit.MatchString(it.Value) {
			return fmt.Errorf("%s: nats-server does not know the unit of this number, and reads on as if its key has no value: write it like 10G, 10GB or 10GiB, or put it in quotes if it is text", f.position(it))
		}
		value, ok := scalar(it)
		if !ok {
			return fmt.Errorf("%s: a number or date here is out of its range; put it in quotes if it is text", f.position(it))
		}
		return f.set(it, value)
	}
	return nil
}

// close ends a block or a list and makes it the value of what it stands in.
func (f *fileReader) close(it natsfs.Token) error {
	ended := f.top()
	switch {
	case len(f.open) == 1 || (ended.block != nil) != (it.Type == natsfs.ItemMapEnd):
		return f.invalid(it, "", "a brace or bracket too many")
	case ended.key != nil:
		return noValue(*ended.key)
	}
	f.open = f.open[:len(f.open)-1]
	if ended.block != nil {
		return f.set(it, ended.block)
	}
	return f.set(it, ended.list)
}

// noValue is what an unfilled placeholder leaves. nats-server takes the end of the block for
// the value, and so does not see the block. The name is not told: behind a comma a part of a
// secret without quotes is read as one.
func noValue(s setting) error {
	return fmt.Errorf("%s: the key here has no value, and nats-server would not see the block that it stands in: fill it in, take the line out, or put a value with a comma in quotes", s.position)
}

// foreign says what else a text looks like than a configuration; empty where it looks like
// nothing else.
func foreign(text string) string {
	switch {
	case configMap.MatchString(text):
		return "this is a Kubernetes ConfigMap: take the file out of it (kubectl get configmap NAME -o jsonpath='{.data.nats\\.conf}' > nats.conf)"
	case strings.Contains(text, "{{"):
		return "this looks like a template that was not rendered: render it first (helm template), or take the file from the running pod"
	}
	return ""
}

var configMap = regexp.MustCompile(`(?m)^kind:\s*ConfigMap\s*$`)

// set gives a value to the key before it, or adds it to the list.
func (f *fileReader) set(it natsfs.Token, value any) error {
	at := f.top()
	switch {
	case at.block == nil:
		at.list = append(at.list, value)
		return nil
	case at.key == nil:
		return f.invalid(it, "", "a value without a key")
	}
	s := *at.key
	at.key = nil
	s.value = value
	at.block.put(s)
	return nil
}

// put adds a setting; of two with one name the later counts, as for nats-server.
func (b *block) put(s setting) {
	name := s.key
	_, s.twice = b.settings[name]
	s.key = strings.ToLower(name)
	b.settings[name] = s
}

// include reads a file into the block in which it is included.
func (f *fileReader) include(it natsfs.Token) error {
	at := f.position(it)
	// nats-server joins, so that even an absolute name is below the directory.
	file := filepath.Join(filepath.Dir(f.path), it.Value)
	if slices.Contains(f.tree.reading, file) {
		return fmt.Errorf("%s: this file includes itself; remove one of the includes", at)
	}
	if f.tree.files++; f.tree.files > maxConfigFiles {
		return fmt.Errorf("%s: over %d included files", at, maxConfigFiles)
	}
	if f.top().block == nil {
		return f.invalid(it, "", "an include within a list")
	}
	included, err := f.tree.file(file)
	if unreadable, ok := errors.AsType[unreadableError](err); ok {
		reason := "the file included here cannot be read: " + unreadable.reason.Error()
		if filepath.IsAbs(it.Value) {
			reason += "; nats-server looks for it below the directory of the file that includes it, even when its name is absolute"
		}
		f.top().block.holes = append(f.top().block.holes, f.hole(hole{at, reason}))
		return nil
	}
	if err != nil {
		return err
	}
	for name, s := range included.settings {
		s.key = name
		f.top().block.put(s)
	}
	f.top().block.holes = append(f.top().block.holes, included.holes...)
	return nil
}

// hole keeps what could not be known.
func (f *fileReader) hole(h hole) hole {
	f.tree.holes = append(f.tree.holes, h)
	return h
}

// bcryptPrefix begins passwords that nats-server takes for text although they begin with $.
const bcryptPrefix = "2a$"

// variable is the value of a variable: of the nearest block that has a key of that name
// before this place, else of the environment.
func (f *fileReader) variable(it natsfs.Token) any {
	if strings.HasPrefix(it.Value, bcryptPrefix) {
		return "$" + it.Value
	}
	for _, c := range slices.Backward(f.open) {
		if c.block == nil {
			continue
		}
		if s, found := c.block.settings[it.Value]; found {
			return s.value
		}
	}
	reason := "a variable that is not set here"
	if strings.ContainsAny(it.Value, "/{}") {
		reason += " (nats-server takes all that follows the $ for its name, slashes and braces too: write the value out, in quotes)"
	}
	text, set := f.tree.Variable(it.Value)
	if !set {
		return f.hole(hole{f.position(it), reason})
	}
	const key = "value"
	values, err := conf.Parse(key + "=" + text) // as nats-server reads one of the environment
	if err != nil {
		return f.hole(hole{f.position(it), "a variable of the environment that nats-server cannot read: put quotes into it"})
	}
	return values[key]
}

// lexerReason says what is wrong without the text that is.
func lexerReason(message string) string {
	switch {
	case strings.HasPrefix(message, "Unexpected EOF"):
		return "the file ends, or holds a zero byte, inside a block, a value or a key"
	case strings.HasPrefix(message, "Floats must start with a digit"):
		return "a value that begins with a dot: put it in quotes"
	case strings.HasPrefix(message, "Expected value but found new line"):
		return "a key has no value"
	}
	return "unexpected character or missing value"
}

// positionOf prints a position of the lexer. Its positions count from 0 on the first
// line and from 1 on the others.
func positionOf(file string, line, pos int) string {
	if line == 1 {
		pos++
	}
	return fmt.Sprintf("%s:%d:%d", filepath.Clean(file), line, min(max(pos, 1), math.MaxInt32))
}
