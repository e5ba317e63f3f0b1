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

// Standalone returns a text of the profile that depends on no other: the source with its
// comments or, if it extends another profile, the merged result.
func (s Source) Standalone() ([]byte, error) {
	if f, _, err := decode(s.File, s.Text); err == nil && f.Extends == "" {
		return s.Text, nil
	}
	p, err := s.Parse()
	if err != nil {
		return nil, err
	}
	return p.YAML()
}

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

// Parse reads the profile in data, merges it into the one it extends, and validates it. It refuses unknown keys,
// keys that come twice and values of a wrong type, then what Validate refuses,
// then steps that cannot be done within the budget: each fault with file and
// line, and all of one kind joined, so that one does not hide among what
// merely follows from another.
func Parse(file string, data []byte) (*Profile, error) {
	f, root, err := resolve(Source{file, data}, readEmbedded, nil)
	if err != nil {
		return nil, err
	}
	p, faults := f.profile()
	if len(faults) == 0 {
		faults = p.faults()
	}
	if len(faults) == 0 {
		faults = p.overBudget()
	}
	if len(faults) > 0 {
		return nil, locate(file, root, faults)
	}
	p.identify()
	return p, nil
}

// overBudget says that the steps cannot be done in time.
func (p *Profile) overBudget() []*FieldError {
	need, field := p.MeasuringTime(), "budget"
	if p.Planned > 0 {
		field = "planned"
	}
	if need <= p.PlannedTime() {
		return nil
	}
	return []*FieldError{{Field: field, Reason: fmt.Sprintf(
		"is %s, but the steps measure for %s in all; raise it, shorten steps or take fewer rounds", Duration(p.PlannedTime()), Duration(need))}}
}
