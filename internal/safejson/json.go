// Package safejson decodes untrusted JSON within a memory budget. Values are counted before they
// are allocated, because a short input such as [{},{},…] can expand to many large structs.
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
	// maxExpansion is the budget as a multiple of the input size. Real documents take less memory
	// than text, because the text names each field.
	maxExpansion = 2
	// minBudget is the budget for short inputs, in bytes.
	minBudget = 16 << 20
	// mapEntryOverhead is the size of a map entry besides its key and value, in bytes.
	mapEntryOverhead = 32
	// mapGroupSlots is the capacity of the smallest map, and maxInlineValue the size in bytes up to
	// which values are stored inline (internal/runtime/maps).
	mapGroupSlots, maxInlineValue = 8, 128
)

// Unmarshal is jsonv2.Unmarshal with a budget. If the input exceeds it, the error is a *BudgetError.
func Unmarshal(text []byte, into any, options ...jsonv2.Options) error {
	b := budget{memory: NewMemory(max(minBudget, maxExpansion*int64(len(text))))}
	return b.result(jsonv2.Unmarshal(text, into, append(options, b.option())...))
}

// Decode reads at most limit bytes and decodes them with the semantics of encoding/json.
func Decode(in io.Reader, limit int64, into any) error {
	var text bytes.Buffer
	if _, err := text.ReadFrom(io.LimitReader(in, limit+1)); err != nil {
		return err
	}
	if int64(text.Len()) > limit {
		return fmt.Errorf("input is larger than %d MiB", limit>>20)
	}
	return Unmarshal(text.Bytes(), into, v1Options)
}

// v1Options are the semantics of encoding/json, except that decoding stops at the first error.
var v1Options = jsonv2.JoinOptions(jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false))

// budget tracks the memory of one decoding.
type budget struct {
	memory     *Memory
	used       int64
	streaming  bool // the input is not retained, so strings and empty maps count too
	inMapEntry bool // the next value belongs to the map key just read
	exceeded   *BudgetError
}

// option returns the decoder option that charges each value to b.
func (b *budget) option() jsonv2.Options {
	return jsonv2.WithUnmarshalers(jsonv2.UnmarshalFromFunc(b.charge))
}

// result returns the budget's error if it was exceeded, and err otherwise.
func (b *budget) result(err error) error {
	if b.exceeded != nil {
		return b.exceeded
	}
	return err
}

// charge counts a value before it is decoded: elements of slices and maps, and the targets of
// pointers. Struct fields were counted with their struct. Returning errors.ErrUnsupported leaves
// the decoding to jsonv2.
func (b *budget) charge(in *jsontext.Decoder, value any) error {
	container, length := in.StackIndex(in.StackDepth())
	typ, size := reflect.TypeOf(value).Elem(), 0
	isKey := container == '{' && length%2 == 0 // of a map: struct field names never get here
	if isKey || b.inMapEntry || container != '{' {
		size, b.inMapEntry = int(typ.Size()), isKey
		if isKey {
			size += mapEntryOverhead
		}
	}
	if typ.Kind() == reflect.Pointer && in.PeekKind() != 'n' {
		size += int(typ.Elem().Size())
	}
	if b.streaming && typ.Kind() == reflect.Map && in.PeekKind() == '{' {
		size += mapGroupSlots * int(typ.Key().Size()+min(typ.Elem().Size(), maxInlineValue))
	}
	if !b.add(in, size) {
		return b.exceeded
	}
	if !b.streaming || typ.Kind() != reflect.String || in.PeekKind() != '"' {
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

// add charges size bytes and reports whether the budget still holds.
func (b *budget) add(in *jsontext.Decoder, size int) bool {
	b.used += int64(size)
	if b.memory.remaining.Add(-int64(size)) < 0 {
		b.exceeded = newBudgetError(in, b.memory.limit)
	}
	return b.exceeded == nil
}

// BudgetError is the error for an input that exceeds the memory budget.
type BudgetError struct {
	Path  string // the longest array or object, such as steps.measurements
	Count int64  // its elements read so far
	Limit int64  // the budget in bytes
}

func (e *BudgetError) Error() string {
	return fmt.Sprintf("input needs more than %d MiB of memory: %d elements in %s", e.Limit>>20, e.Count, e.Path)
}

// newBudgetError names the longest array or object that encloses the decoder's position.
func newBudgetError(in *jsontext.Decoder, limit int64) *BudgetError {
	e := &BudgetError{Path: "the file", Limit: limit}
	pointer := strings.Split(string(in.StackPointer()), "/")
	for depth := 1; depth <= in.StackDepth(); depth++ {
		kind, length := in.StackIndex(depth)
		if kind == '{' {
			length /= 2
		}
		if length > e.Count {
			e.Count = length
			e.Path = fieldPath(pointer[1:min(depth, len(pointer))])
		}
	}
	return e
}

// fieldPath joins the elements of a JSON pointer, without array indexes.
func fieldPath(pointer []string) string {
	var names []string
	for _, name := range pointer {
		if name != "" && strings.Trim(name, "0123456789") != "" {
			names = append(names, name)
		}
	}
	if names == nil {
		return "the file"
	}
	return strings.Join(names, ".")
}
