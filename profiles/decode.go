package profiles

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"storebench/results/measure"
)

// profileFile is the YAML form of a profile, with thresholds still as text.
type profileFile struct {
	Name        string          `yaml:"name"`
	Version     int             `yaml:"version"`
	Description string          `yaml:"description"`
	Extends     string          `yaml:"extends"`
	Workload    Workload        `yaml:"workload"`
	MaxDuration Duration        `yaml:"max-duration"`
	Planned     Duration        `yaml:"expected-duration"`
	Soak        bool            `yaml:"soak"`
	Rounds      int             `yaml:"rounds"`
	Steps       []Step          `yaml:"steps"`
	Thresholds  []thresholdYAML `yaml:"thresholds"`
}

// decodeOver decodes a file whose omitted keys take the values of base.
func decodeOver(base *Profile, root *yaml.Node) (*Profile, []*FieldError, error) {
	f := profileFile{
		Workload: base.Workload, MaxDuration: base.MaxDuration, Planned: base.Planned,
		Soak: base.Soak, Rounds: base.Rounds, Steps: base.Steps,
	}
	if err := root.Decode(&f); err != nil {
		return nil, nil, err
	}
	p := &Profile{
		Name: f.Name, Version: f.Version, Description: strings.TrimSpace(f.Description), Extends: f.Extends,
		Workload: f.Workload, MaxDuration: f.MaxDuration, Planned: f.Planned, Soak: f.Soak, Rounds: f.Rounds,
	}
	for _, s := range f.Steps {
		if len(s.Set) == 0 {
			s.Set = nil
		}
		p.Steps = append(p.Steps, s)
	}
	var v validator
	p.Thresholds = mergeThresholds(base.Thresholds, v.parseThresholds(f.Thresholds))
	return p, v.found, nil
}

// decode reads the only YAML document in data and rejects unknown keys and values of the wrong
// type. It also returns the syntax tree, which has the line numbers.
func decode(file string, data []byte) (*profileFile, *yaml.Node, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(data, &doc); err != nil {
		return nil, nil, yamlError(file, err)
	}
	if len(doc.Content) == 0 || doc.Content[0].ShortTag() == "!!null" {
		return nil, nil, &fileError{file: file, err: errors.New("the profile is empty; `storebench profiles show raft` prints one to start from")}
	}
	root := doc.Content[0]
	if err := checkSizes(file, root); err != nil {
		return nil, nil, err
	}
	if err := checkIntegers(file, root); err != nil {
		return nil, nil, err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	decoder.KnownFields(true)
	var f profileFile
	if err := decoder.Decode(&f); err != nil {
		return nil, nil, yamlError(file, err)
	}
	var second yaml.Node
	if err := decoder.Decode(&second); err == nil {
		return nil, nil, &fileError{file, second.Line, errors.New("multiple YAML documents; use one profile per file")}
	} else if !errors.Is(err, io.EOF) {
		return nil, nil, yamlError(file, err)
	}
	return &f, root, nil
}

// checkSizes reports an invalid size with its line, which the decoder omits from the errors of
// an encoding.TextUnmarshaler.
func checkSizes(file string, root *yaml.Node) error {
	workload := child(root, "workload")
	for _, n := range []*yaml.Node{child(workload, "message-size"), child(workload, "stored"), child(child(workload, "stream"), "max_bytes")} {
		if n == nil || n.Kind != yaml.ScalarNode {
			continue
		}
		if err := new(measure.Size).UnmarshalText([]byte(n.Value)); err != nil {
			return &fileError{file, n.Line, err}
		}
	}
	return nil
}

// checkIntegers rejects a fraction for an int field, which the decoder would truncate.
func checkIntegers(file string, root *yaml.Node) error {
	var errs []error
	check := func(section *yaml.Node, t reflect.Type) {
		for field := range t.Fields() {
			key, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
			n := child(section, key)
			var x float64
			if n != nil && field.Type.Kind() == reflect.Int && n.Decode(&x) == nil && x != math.Trunc(x) {
				errs = append(errs, &fileError{file, n.Line, errors.New("expected an integer")})
			}
		}
	}
	check(root, reflect.TypeFor[profileFile]())
	check(child(root, "workload"), reflect.TypeFor[Workload]())
	check(child(child(root, "workload"), "stream"), reflect.TypeFor[StreamConfig]())
	check(child(child(root, "workload"), "consumer"), reflect.TypeFor[ConsumerConfig]())
	if steps := child(root, "steps"); steps != nil {
		for _, step := range steps.Content {
			check(step, reflect.TypeFor[Step]())
		}
	}
	return errors.Join(errs...)
}

// child returns the value of a key in a mapping or the item at an index in a list, or nil.
func child(n *yaml.Node, key string) *yaml.Node {
	switch {
	case n == nil:
	case n.Kind == yaml.AliasNode:
		return child(n.Alias, key)
	case n.Kind == yaml.SequenceNode:
		if i, err := strconv.Atoi(key); err == nil && i >= 0 && i < len(n.Content) {
			return n.Content[i]
		}
	case n.Kind == yaml.MappingNode:
		for i := 0; i < len(n.Content); i += 2 {
			if n.Content[i].Value == key {
				return n.Content[i+1]
			}
		}
	}
	return nil
}

// fileError is an error at a line of a profile.
type fileError struct {
	file string
	line int // 0: the file as a whole
	err  error
}

func (e *fileError) Error() string {
	if e.line == 0 {
		return e.file + ": " + e.err.Error()
	}
	return fmt.Sprintf("%s:%d: %v", e.file, e.line, e.err)
}

func (e *fileError) Unwrap() error { return e.err }

// locate adds line numbers to errors and joins them in that order. A missing field has the line of its parent.
func locate(file string, root *yaml.Node, fieldErrors []*FieldError) error {
	line := func(f *FieldError) int {
		n := root
		for key := range strings.FieldsFuncSeq(f.Field, func(r rune) bool { return strings.ContainsRune(".[]", r) }) {
			n = cmp.Or(child(n, key), n)
		}
		return n.Line
	}
	slices.SortStableFunc(fieldErrors, func(a, b *FieldError) int { return cmp.Compare(line(a), line(b)) })
	var errs []error
	for _, f := range fieldErrors {
		errs = append(errs, &fileError{file, line(f), f})
	}
	return errors.Join(errs...)
}

// The messages of the YAML package name Go types and quote the file, which may not be a profile
// and may contain secrets. These patterns match the parts to replace.
var (
	linePrefix   = regexp.MustCompile(`(?s)^line (\d+): (.*)`)
	unknownField = regexp.MustCompile(`(?s)^field (.*) not found in type (\S+)$`)
	wrongType    = regexp.MustCompile(`(?s)^cannot unmarshal .* into (\S+)$`)
	duplicateKey = regexp.MustCompile(`(?s)^mapping key .* already defined at line (\d+)$`)
	quoted       = regexp.MustCompile("(?s)['`\"].*['`\"]")
)

// yamlError converts an error of the YAML package to one line per problem, with file and line.
func yamlError(file string, err error) error {
	at := func(message string, reword func(string) string) error {
		line := 0
		if m := linePrefix.FindStringSubmatch(message); m != nil {
			line, _ = strconv.Atoi(m[1]) // it is all digits
			message = m[2]
		}
		return &fileError{file, line, errors.New(reword(message))}
	}
	typeErr, ok := errors.AsType[*yaml.TypeError](err)
	if !ok {
		return at(strings.TrimPrefix(err.Error(), "yaml: "), func(s string) string { return "invalid YAML: " + quoted.ReplaceAllString(s, "…") })
	}
	var errs []error
	for _, message := range typeErr.Errors {
		errs = append(errs, at(message, rewordTypeError))
	}
	return errors.Join(errs...)
}

// rewordTypeError rewrites a YAML decoding error without Go type names or text from the file.
func rewordTypeError(message string) string {
	if m := unknownField.FindStringSubmatch(message); m != nil {
		keys := keysOf(m[2])
		if near := Nearest(m[1], keys); near != "" {
			return fmt.Sprintf("unknown key %q (did you mean %q?)", m[1], near)
		}
		return "unknown key (expected one of " + strings.Join(keys, ", ") + ")"
	}
	if m := duplicateKey.FindStringSubmatch(message); m != nil {
		return "duplicate key, first defined on line " + m[1]
	}
	if m := wrongType.FindStringSubmatch(message); m != nil {
		return "expected " + describeType(m[1])
	}
	return message
}

// describeType returns what a value of the named Go type looks like in a profile.
func describeType(name string) string {
	switch keys := keysOf(name); {
	case len(keys) > 0:
		return "a mapping with keys such as " + keys[0]
	case strings.HasPrefix(name, "[]"):
		return "a list"
	case strings.HasPrefix(name, "map["):
		return "parameters, such as concurrency: 4"
	case name == "int":
		return "an integer"
	case name == "float64":
		return "a number"
	case name == "bool":
		return "true or false"
	}
	return "a single value"
}

// keysOf returns the sorted YAML keys of the named struct type.
func keysOf(name string) (keys []string) {
	for _, section := range []any{profileFile{}, Workload{}, StreamConfig{}, ConsumerConfig{}, Step{}, thresholdYAML{}} {
		if t := reflect.TypeOf(section); t.String() == name {
			for field := range t.Fields() {
				key, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
				keys = append(keys, key)
			}
		}
	}
	slices.Sort(keys)
	return keys
}
