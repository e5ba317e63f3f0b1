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

// Default is the name of the default profile.
const Default = "raft"

//go:embed *.yaml
var builtin embed.FS

const extension = ".yaml"

// maxFileSize is the largest profile that is read, in bytes. The built-in profiles have about 10 KiB.
const maxFileSize = 1 << 20

// Names returns the names of the built-in profiles, sorted.
func Names() []string {
	// The pattern is a constant and the files are in memory.
	files, _ := fs.Glob(builtin, "*"+extension)
	for i, f := range files {
		files[i] = strings.TrimSuffix(f, extension)
	}
	slices.Sort(files)
	return files
}

// readEmbedded returns the text of the named YAML file in this directory.
func readEmbedded(name string) (Source, error) {
	data, err := builtin.ReadFile(name + extension)
	if err != nil {
		return Source{}, fmt.Errorf("read the built-in profile %s: %w", name, err)
	}
	return Source{name + extension, data}, nil
}

// Load returns the built-in profile with the given name and optional version (raft/1), or else the
// profile in the file at that path. Use ./raft for a file with a built-in name. Errors include the
// line number where possible.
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
		if p, parseErr := source.Parse(); err == nil && parseErr == nil && p.ID() != nameOrPath {
			return source, fmt.Errorf("profile %s is not in this release of storebench, which has %s", nameOrPath, p.ID())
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
	File string
	Text []byte
}

// Parse parses and validates the source.
func (s Source) Parse() (*Profile, error) { return Parse(s.File, s.Text) }

// YAML returns the profile in the form that Parse reads. It omits inherited thresholds.
func (p *Profile) YAML() ([]byte, error) {
	own := *p
	own.Thresholds = slices.DeleteFunc(slices.Clone(p.Thresholds), func(t Threshold) bool { return t.Inherited })
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := errors.Join(encoder.Encode(own), encoder.Close()); err != nil {
		return nil, fmt.Errorf("write profile %s: %w", p.Name, err)
	}
	return out.Bytes(), nil
}

var versionNumber = regexp.MustCompile(`^[1-9][0-9]*$`)

// unknownProfile returns an error that wraps fs.ErrNotExist and lists the built-in profiles.
func unknownProfile(name string) error {
	return fmt.Errorf("profile %q is neither built in nor a file (%s): %w",
		name, profileHint(name), fs.ErrNotExist)
}

// profileHint lists the built-in profiles, and suggests the one nearest to name.
func profileHint(name string) string {
	all := "built-in profiles: " + strings.Join(Names(), ", ")
	if near := Nearest(name, Names()); near != "" {
		return "did you mean " + near + "? " + all
	}
	return all
}

// readFile reads a file or a pipe of at most maxFileSize bytes.
func readFile(path string) (data []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open profile: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("stat profile: %w", err)
	}
	if info.IsDir() {
		return nil, fmt.Errorf("profile %s is a directory; specify a file", path)
	}
	data, err = io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if err != nil {
		return nil, fmt.Errorf("read profile: %w", err)
	}
	if len(data) > maxFileSize {
		return nil, fmt.Errorf("profile %s is over %d bytes; is it the right file?", path, maxFileSize)
	}
	return data, nil
}

// Parse decodes a profile, merges it into the one it extends, and validates it. It checks the YAML,
// then the values as Validate does, then that the steps fit into the expected duration. It returns
// all errors of the first stage that fails, each with its file and line.
func Parse(file string, data []byte) (*Profile, error) {
	f, root, err := decode(file, data)
	if err != nil {
		return nil, err
	}
	inherited, invalid := base(f.Extends)
	if invalid != nil {
		return nil, locate(file, root, []*FieldError{invalid})
	}
	p, fieldErrors, err := decodeOver(inherited, root)
	if err != nil {
		return nil, yamlError(file, err)
	}
	if len(fieldErrors) == 0 {
		fieldErrors = p.fieldErrors()
	}
	if len(fieldErrors) == 0 {
		fieldErrors = p.checkDuration()
	}
	if len(fieldErrors) > 0 {
		return nil, locate(file, root, fieldErrors)
	}
	return p, nil
}

// checkDuration returns an error if the steps take longer than PlannedTime.
func (p *Profile) checkDuration() []*FieldError {
	need, field := p.MeasuringTime(), "max-duration"
	if p.Planned > 0 {
		field = "expected-duration"
	}
	if need <= p.PlannedTime() {
		return nil
	}
	return []*FieldError{{Field: field, Reason: fmt.Sprintf(
		"is %s, but the steps take %s; increase it, or use shorter steps or fewer rounds", Duration(p.PlannedTime()), Duration(need))}}
}
