package probes

import (
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// registry maps each probe's name to its constructor.
var registry = map[string]func() Probe{}

// register adds a probe to the registry. It returns a value so that it can be called in a variable
// declaration.
func register(create func() Probe) struct{} {
	registry[create().Info().Name] = create
	return struct{}{}
}

// ErrUnknown is wrapped in the error for an unknown probe or parameter.
var ErrUnknown = errors.New("unknown")

// New returns the named probe with its default parameters.
func New(name string) (Probe, error) {
	create, ok := registry[name]
	if !ok {
		return nil, fmt.Errorf("%w probe %q (available: %s)", ErrUnknown, name, strings.Join(Names(), ", "))
	}
	return create(), nil
}

// setAll parses the values in set into the parameters of p.
func setAll(p Probe, set map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if err := Set(p, name, set[name]); err != nil {
			return err
		}
	}
	return nil
}

// validate returns an error if a parameter of p has a value that Set would reject.
func validate(p Probe) error {
	for _, f := range fields(p) {
		if err := f.set(f.text()); err != nil {
			return err
		}
	}
	return nil
}

// Portable is a probe that can be sent to another process as JSON: its name and its exported fields.
type Portable struct{ Probe }

type portableJSON[T any] struct {
	Name   string
	Fields T
}

// MarshalJSON implements json.Marshaler.
func (p Portable) MarshalJSON() ([]byte, error) {
	return json.Marshal(portableJSON[Probe]{p.Info().Name, p.Probe})
}

// UnmarshalJSON implements json.Unmarshaler.
func (p *Portable) UnmarshalJSON(data []byte) (err error) {
	var encoded portableJSON[json.RawMessage]
	if err := json.Unmarshal(data, &encoded); err != nil {
		return err
	}
	if p.Probe, err = New(encoded.Name); err != nil {
		return err
	}
	return json.Unmarshal(encoded.Fields, p.Probe)
}

// Names returns the sorted names of all probes.
func Names() []string { return slices.Sorted(maps.Keys(registry)) }

// Parameter describes a parameter of a probe and its current value.
type Parameter struct {
	Name    string   `json:"name"`
	Value   string   `json:"value"`
	Help    string   `json:"help"`
	Choices []string `json:"choices,omitempty"` // empty if the value is not an enumeration
}

// Parameters returns the parameters of p in declaration order.
func Parameters(p Probe) []Parameter {
	var all []Parameter
	for _, f := range fields(p) {
		all = append(all, Parameter{Name: f.name(), Value: f.text(), Help: f.tag.Get("help"), Choices: f.choices()})
	}
	return all
}

// Set parses value into a parameter of p. The error lists the valid names or values.
func Set(p Probe, name, value string) error {
	f, err := findField(p, name)
	if err != nil {
		return err
	}
	return f.set(value)
}

// Has reports whether p has a parameter.
func Has(p Probe, name string) bool {
	_, err := findField(p, name)
	return err == nil
}

// adjuster is a probe with parameters that depend on each other.
type adjuster interface{ adjust() }

// Adjust sets the dependent parameters of p to the values that its rounds will use, so that reports
// show them. Call it after the last Set and before Parameters or Value.
func Adjust(p Probe) {
	if a, ok := p.(adjuster); ok {
		a.adjust()
	}
}

// field is one parameter of a probe: an exported struct field with a param tag.
type field struct {
	value reflect.Value
	tag   reflect.StructTag
}

// findField returns the named parameter of p, or an error that wraps ErrUnknown.
func findField(p Probe, name string) (field, error) {
	var known []string
	for _, f := range fields(p) {
		if f.name() == name {
			return f, nil
		}
		known = append(known, f.name())
	}
	return field{}, fmt.Errorf("%w parameter %q of probe %s (available: %s)", ErrUnknown, name, p.Info().Name, strings.Join(known, ", "))
}

// fields returns the parameters of p in declaration order, including those of embedded structs.
func fields(p Probe) []field {
	v := reflect.ValueOf(p).Elem()
	var all []field
	for _, f := range reflect.VisibleFields(v.Type()) {
		if f.Tag.Get("param") != "" {
			all = append(all, field{v.FieldByIndex(f.Index), f.Tag})
		}
	}
	return all
}

func (f field) name() string { return f.tag.Get("param") }

// choices returns the allowed values, or nil if the parameter is not an enumeration.
func (f field) choices() []string {
	if c := f.tag.Get("choices"); c != "" {
		return strings.Split(c, ",")
	}
	return nil
}

// text returns the current value in the form that set accepts.
func (f field) text() string {
	if m, ok := f.value.Interface().(encoding.TextMarshaler); ok {
		if text, err := m.MarshalText(); err == nil {
			return string(text)
		}
	}
	return fmt.Sprint(f.value.Interface())
}

// set parses and stores value, or leaves the field unchanged and returns an error.
func (f field) set(value string) error {
	before := reflect.ValueOf(f.value.Interface())
	if err := f.parse(value); err != nil {
		f.value.Set(before) // an invalid value changes nothing
		return fmt.Errorf("parameter %s: %w", f.name(), err)
	}
	return nil
}

// parse stores value in the field and validates it. New parameter types are added here.
func (f field) parse(value string) (err error) {
	switch dst := f.value.Addr().Interface().(type) {
	case encoding.TextUnmarshaler:
		if err := dst.UnmarshalText([]byte(value)); err != nil || !f.value.CanInt() || value == off {
			return err
		}
		return checkRange(f.tag, float64(f.value.Int()), parseFloat, formatFloat)
	case *time.Duration:
		if *dst, err = time.ParseDuration(value); err != nil || *dst < 0 {
			return fmt.Errorf("%q is not a duration such as 500ms or 4s", value)
		}
		return checkRange(f.tag, *dst, time.ParseDuration, time.Duration.String)
	case *int:
		if *dst, err = strconv.Atoi(value); err != nil {
			return fmt.Errorf("%q is not an integer", value)
		}
		return checkRange(f.tag, *dst, strconv.Atoi, strconv.Itoa)
	case *float64:
		if *dst, err = parseFloat(value); err != nil || math.IsNaN(*dst) || math.IsInf(*dst, 0) {
			return fmt.Errorf("%q is not a number", value)
		}
		return checkRange(f.tag, *dst, parseFloat, formatFloat)
	case *string:
		if c := f.choices(); c != nil && !slices.Contains(c, value) {
			return fmt.Errorf("%q is not one of: %s", value, strings.Join(c, ", "))
		}
		*dst = value
		return nil
	}
	return fmt.Errorf("unsupported parameter type %s", f.value.Type())
}

// checkRange checks x against the field's min and max tags.
func checkRange[T cmp.Ordered](tag reflect.StructTag, x T, parse func(string) (T, error), format func(T) string) error {
	for key, word := range map[string]string{"min": "least", "max": "most"} {
		text := tag.Get(key)
		if text == "" {
			continue
		}
		limit, err := parse(text)
		if err != nil {
			return fmt.Errorf("tag %s: %w", key, err)
		}
		tooLow := key == "min" && x < limit
		tooHigh := key == "max" && x > limit
		if tooLow || tooHigh {
			return fmt.Errorf("%s is out of range: must be at %s %s", format(x), word, text)
		}
	}
	return nil
}

func parseFloat(s string) (float64, error) { return strconv.ParseFloat(s, 64) }
func formatFloat(x float64) string         { return strconv.FormatFloat(x, 'f', -1, 64) }

// functionProbes maps nats-server functions, system calls and metric IDs, in lower case,
// to the probe that exercises them.
var functionProbes = map[string]string{
	"fsync":            "fsync",
	"fdatasync":        "fsync",
	"storemsg":         "block-write",
	"storerawmsg":      "block-write",
	"writemsgrecord":   "block-write",
	"block_write":      "block-write",
	"lastchecksum":     "last-checksum",
	"last_checksum":    "last-checksum",
	"writefullstate":   "full-state",
	"write_full_state": "full-state",
	"syncblocks":       "workload",
	"writetermvote":    "vote-write",
	"writestate":       "workload",
	"recoverfullstate": "failover",
}

// Resolve returns the name of the probe that exercises a nats-server function, such as
// WriteFullState, or that measures a metric, such as block_write. It ignores case, and
// returns any other name unchanged.
func Resolve(name string) string {
	if probe, ok := functionProbes[strings.ToLower(name)]; ok {
		return probe
	}
	return name
}
