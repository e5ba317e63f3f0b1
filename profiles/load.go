package profiles

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Default is the name of the profile that is used when none is asked for.
const Default = "raft"

//go:embed *.yaml
var builtin embed.FS

// extension is that of a profile's file.
const extension = ".yaml"

// maxFile bounds a profile's file; the built-in ones have some 10 KiB.
const maxFile = 1 << 20

// Names returns the names of the built-in profiles, sorted.
func Names() []string {
	// The pattern is a constant and the files are in memory.
	files, _ := fs.Glob(builtin, "*"+extension)
	for i, f := range files {
		files[i] = strings.TrimSuffix(f, extension)
	}
	slices.Sort(files)
	return slices.DeleteFunc(files, func(name string) bool { return name == planName })
}

// planName is the name of the embedded profile that ForPlan returns.
const planName = "plan"

// ForPlan returns the profile that the plan command uses by default. It is not in Names,
// and Load does not find it.
func ForPlan() (*Profile, error) {
	source, err := readEmbedded(planName)
	if err != nil {
		return nil, err
	}
	return source.Parse()
}

func readEmbedded(name string) (Source, error) {
	data, err := builtin.ReadFile(name + extension)
	if err != nil {
		return Source{}, fmt.Errorf("read the built-in profile %s: %w", name, err)
	}
	return Source{name + extension, data}, nil
}

// embedded returns the built-in profiles and that of ForPlan.
func embedded() ([]*Profile, error) {
	var all []*Profile
	for _, name := range Names() {
		p, err := Load(name)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	p, err := ForPlan()
	if err != nil {
		return nil, err
	}
	return append(all, p), nil
}

// Load returns the built-in profile of a name, which may have its version (raft/1), else the one
// in a file. A file with a built-in name is reached as ./raft. The error says what is wrong with
// the file and, where it can, on which line.
func Load(nameOrPath string) (*Profile, error) {
	source, err := Read(nameOrPath)
	if err != nil {
		return nil, err
	}
	return source.Parse()
}

// Read returns the text of the profile that Load returns.
func Read(nameOrPath string) (Source, error) {
	if slices.Contains(Names(), nameOrPath) {
		return readEmbedded(nameOrPath)
	}
	if name, version, _ := strings.Cut(nameOrPath, "/"); slices.Contains(Names(), name) && versionNumber.MatchString(version) {
		source, err := Read(name)
		if p, parsed := source.Parse(); err == nil && parsed == nil && p.versioned() != nameOrPath {
			return source, fmt.Errorf("profile %s: this storebench has %s; another release has that version", nameOrPath, p.versioned())
		}
		return source, err
	}
	data, err := readFile(nameOrPath)
	if errors.Is(err, fs.ErrNotExist) {
		return Source{}, unknownProfile(nameOrPath)
	}
	return Source{nameOrPath, data}, err
}

// Source is the text of a profile and the name of its file.
type Source struct {
	File string `json:"file"`
	Text []byte `json:"text"`
}

// Parse is Parse of the text.
func (s Source) Parse() (*Profile, error) { return Parse(s.File, s.Text) }

// YAML returns the complete profile in the form that Parse reads.
func (p *Profile) YAML() ([]byte, error) {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := errors.Join(encoder.Encode(p), encoder.Close()); err != nil {
		return nil, fmt.Errorf("write profile %s: %w", p.Name, err)
	}
	return out.Bytes(), nil
}

var versionNumber = regexp.MustCompile(`^[1-9][0-9]*$`)

func unknownProfile(name string) error {
	return fmt.Errorf("profile %q is neither built in nor a file (%s): %w",
		name, profileHint(name), fs.ErrNotExist)
}

func profileHint(name string) string {
	all := "built in are " + strings.Join(Names(), ", ")
	if near := Nearest(name, Names()); near != "" {
		return "did you mean " + near + "? " + all
	}
	return all
}

// readFile reads a whole file of a bounded size; a pipe is good enough.
func readFile(path string) (data []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open profile: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("look at profile: %w", err)
	}
	if info.IsDir() {
		return nil, fmt.Errorf("profile %s is a directory; name a file in it", path)
	}
	data, err = io.ReadAll(io.LimitReader(f, maxFile+1))
	if err != nil {
		return nil, fmt.Errorf("read profile: %w", err)
	}
	if len(data) > maxFile {
		return nil, fmt.Errorf("profile %s is over %d bytes; is it the right file?", path, maxFile)
	}
	return data, nil
}

// Parse reads and validates the profile in data. It refuses unknown keys,
// keys that come twice and values of a wrong type, then what Validate refuses,
// then steps that cannot be done within the budget: each fault with file and
// line, and all of one kind joined, so that one does not hide among what
// merely follows from another.
func Parse(file string, data []byte) (*Profile, error) {
	root, err := document(file, data)
	if err != nil {
		return nil, err
	}
	r := newReader(file)
	p := r.profile(root)
	for _, faults := range []func() []*FieldError{p.faults, p.overBudget} {
		if err := r.err(); err != nil {
			return nil, err
		}
		r.check(faults())
	}
	if err := r.err(); err != nil {
		return nil, err
	}
	p.identify()
	return p, nil
}

// overBudget says that the steps cannot be done in time.
func (p *Profile) overBudget() []*FieldError {
	need, field := p.Measuring(), "budget"
	if p.Planned > 0 {
		field = "planned"
	}
	if need <= p.PlannedTime() {
		return nil
	}
	return []*FieldError{{Field: field, Reason: fmt.Sprintf(
		"is %s, but the steps measure for %s in all; raise it, shorten steps or take fewer rounds", Duration(p.PlannedTime()), Duration(need))}}
}

// document returns the root of the only YAML document in data.
func document(file string, data []byte) (*yaml.Node, error) {
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	var doc, more yaml.Node
	err := decoder.Decode(&doc)
	switch {
	case errors.Is(err, io.EOF), err == nil && isNull(&doc):
		return nil, &fileError{file: file, err: errors.New("the profile is empty; `storebench profiles show raft` prints one to start from")}
	case err != nil:
		return nil, syntaxError(file, err)
	}
	if err := decoder.Decode(&more); err == nil {
		return nil, &fileError{file: file, line: more.Line, err: errors.New("a second YAML document begins; keep one profile a file")}
	} else if !errors.Is(err, io.EOF) {
		return nil, syntaxError(file, err)
	}
	if left := maxValues; !few(&doc, &left) {
		return nil, &fileError{file: file, err: fmt.Errorf("it has over %d values, each alias counted as what it stands for; a profile has some hundred", maxValues)}
	}
	return resolve(doc.Content[0]), nil
}

// maxValues bounds the keys and values of a profile.
const maxValues = 20_000

// few counts a node and all in it down from what is left, and says whether that sufficed.
func few(n *yaml.Node, left *int) bool {
	*left--
	for _, inner := range resolve(n).Content {
		if *left < 0 || !few(inner, left) {
			return false
		}
	}
	return *left >= 0
}

func isNull(doc *yaml.Node) bool {
	return len(doc.Content) == 0 || doc.Content[0].ShortTag() == "!!null"
}

// quoted is what the YAML parser quotes of a file, which may be no profile and hold secrets.
var quoted = regexp.MustCompile(`'.*'`)

// syntaxError puts the line that the YAML parser names where ours stand.
func syntaxError(file string, err error) error {
	message := strings.TrimPrefix(err.Error(), "yaml: ")
	e := &fileError{file: file}
	if rest, ok := strings.CutPrefix(message, "line "); ok {
		number, reason, _ := strings.Cut(rest, ": ")
		if line, err := strconv.Atoi(number); err == nil {
			e.line, message = line, reason
		}
	}
	e.err = fmt.Errorf("not YAML: %s", quoted.ReplaceAllString(message, "…"))
	return e
}
