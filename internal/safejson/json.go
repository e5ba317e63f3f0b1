// Package safejson reads JSON that others wrote. The memory that its values take is counted
// before they are made: [{},{},…] is a small text and may be many large things.
package safejson

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"
)

const (
	// ratio is how many times the size of its text the values of a document may take. Those of
	// real ones take less than the text, as each has a name there.
	ratio = 2
	// least is what they may take however short the text is, in bytes.
	least = 16 << 20
	// perEntry is what a map takes for an entry beside the name and the value, in bytes.
	perEntry = 32
	// firstRoom is for how many entries a map has room from the first one on, and largestInside up to
	// which size their values lie in it, in bytes (internal/runtime/maps).
	firstRoom, largestInside = 8, 128
)

// Unmarshal reads a value as jsonv2 does. The error of a text with too many things in it is a *TooMany.
func Unmarshal(text []byte, into any, options ...jsonv2.Options) error {
	b := budget{memory: NewMemory(max(least, ratio*int64(len(text))))}
	return b.explain(jsonv2.Unmarshal(text, into, append(options, b.counting())...))
}

// Decode reads a value as encoding/json does, from at most so many bytes.
func Decode(in io.Reader, most int64, into any) error {
	var text bytes.Buffer
	if _, err := text.ReadFrom(io.LimitReader(in, most+1)); err != nil {
		return err
	}
	if int64(text.Len()) > most {
		return fmt.Errorf("it is larger than %d MB", most>>20)
	}
	return Unmarshal(text.Bytes(), into, asV1)
}

// asV1 is encoding/json, but for its errors, behind which it would go on.
var asV1 = jsonv2.JoinOptions(jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false))

// budget is the memory for the values of a document.
type budget struct {
	memory   *Memory
	taken    int64
	alone    bool // the text is not kept, so that what is in strings and the first room of maps count as well
	entry    bool // the next value is one of a map, whose name was read
	exceeded *TooMany
}

func (b *budget) counting() jsonv2.Options {
	return jsonv2.WithUnmarshalers(jsonv2.UnmarshalFromFunc(b.take))
}

// explain is the error of a reading.
func (b *budget) explain(err error) error {
	if b.exceeded != nil {
		return b.exceeded
	}
	return err
}

// take counts a value that is about to be read, unless it is a part of a struct, which was
// counted as a whole: entries of lists and maps, and what pointers point to.
func (b *budget) take(in *jsontext.Decoder, value any) error {
	inside, length := in.StackIndex(in.StackDepth())
	of, size := reflect.TypeOf(value).Elem(), 0
	if isName := inside == '{' && length%2 == 0; isName || b.entry || inside != '{' { // only names of maps are values
		size, b.entry = int(of.Size()), isName
		if isName {
			size += perEntry
		}
	}
	if of.Kind() == reflect.Pointer && in.PeekKind() != 'n' {
		size += int(of.Elem().Size())
	}
	if b.alone && of.Kind() == reflect.Map && in.PeekKind() == '{' {
		size += firstRoom * int(of.Key().Size()+min(of.Elem().Size(), largestInside))
	}
	if !b.add(in, size) {
		return b.exceeded
	}
	if !b.alone || of.Kind() != reflect.String || in.PeekKind() != '"' {
		return errors.ErrUnsupported
	}
	token, err := in.ReadToken()
	if err != nil {
		return err
	}
	text := token.String()
	reflect.ValueOf(value).Elem().SetString(text)
	if !b.add(in, len(text)) {
		return b.exceeded
	}
	return nil
}

// add counts bytes that are taken.
func (b *budget) add(in *jsontext.Decoder, size int) bool {
	b.taken += int64(size)
	if b.memory.left.Add(-int64(size)) < 0 {
		b.exceeded = tooMany(in, b.memory.most)
	}
	return b.exceeded == nil
}

// TooMany is the error of a text with more things in it than any real one of its size.
type TooMany struct {
	What  string // the list or object that has the most, such as steps.measurements
	Count int64  // how many of them were read
	Most  int64  // the memory that the values may take, in bytes
}

func (e *TooMany) Error() string {
	return fmt.Sprintf("there are too many things in it: with %d in %s they need more than %d MB of memory", e.Count, e.What, e.Most>>20)
}

// tooMany names the longest list or object around the place that was reached.
func tooMany(in *jsontext.Decoder, most int64) *TooMany {
	e := &TooMany{What: "the file", Most: most}
	place := strings.Split(string(in.StackPointer()), "/")
	for depth := 1; depth <= in.StackDepth(); depth++ {
		kind, length := in.StackIndex(depth)
		if kind == '{' {
			length /= 2
		}
		if length > e.Count {
			e.Count = length
			e.What = named(place[1:min(depth, len(place))])
		}
	}
	return e
}

// named is a place without the numbers of lists.
func named(place []string) string {
	var names []string
	for _, name := range place {
		if name != "" && strings.Trim(name, "0123456789") != "" {
			names = append(names, name)
		}
	}
	if names == nil {
		return "the file"
	}
	return strings.Join(names, ".")
}
