package serverlog

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// errorCall finds the errors that nats-server's source makes.
var errorCall = regexp.MustCompile("(?:errors\\.New|fmt\\.Errorf|NewErrorCtx\\(\\w+,|&configErr\\{\\w+,) ?\\(?(?:fmt\\.Sprintf\\()?(\"(?:[^\"\\\\]|\\\\.)*\"|`[^`]*`)")

// tellingFiles are those whose errors are of one kind. Of the others only a topic's words tell what they are about.
var tellingFiles = []struct {
	kind  Kind
	files *regexp.Regexp
}{
	{StartFailed, regexp.MustCompile(`^(?:opts|reload|parse)\.go$`)},
	{RequestFailed, regexp.MustCompile(`^(?:errors\.json|stream.*\.go|consumer\.go|jetstream.*\.go|(?:file|mem)?store\.go|raft\.go)$`)},
	{NotStorage, regexp.MustCompile(`^\w+\.go$`)},
}

// checksOptions finds the functions that refuse a configuration, in whichever file they stand.
var checksOptions = regexp.MustCompile(`^validate(?:\w*Options|Cluster\w*|LeafNode|Auth|NoAuthUser|TrustedOperators|PinnedCerts|AllowedAlgorithms)(?:With\w+)?\(`)

// TestErrors holds errors.txt against nats-server's source; with -update it is written anew, of the versions in the list.
func TestErrors(t *testing.T) {
	dir, err := natsDir()
	if err != nil {
		t.Fatal(err)
	}
	module, current, _ := strings.Cut(dir, "@")
	versions := []string{current}
	if *update {
		versions = readList(t).versions
	}
	kinds := map[string]Kind{}
	for _, version := range versions {
		dir := module + "@" + version
		lines, err := readSource(dir)
		if err != nil {
			t.Fatal(err)
		}
		for line := range lines { // that rules know by a few words, or by who says it
			if e, _ := line.meaning(); line.level >= Warning && (line.by == connection || e.Kind == NotStorage) {
				if tells(longest(line.format)) {
					kinds[strings.TrimSpace(line.format)] = NotStorage
				}
			}
		}
		maps.Copy(kinds, readErrors(t, dir))
	}
	if *update {
		file := "# Written by go test -update: the errors of nats-server's source that tell enough by themselves.\n"
		parts := map[Kind][]string{}
		for text, kind := range kinds {
			parts[kind] = append(parts[kind], text+"\n")
		}
		for _, kind := range slices.Sorted(maps.Keys(parts)) {
			slices.Sort(parts[kind])
			file += "= " + string(kind) + "\n" + strings.Join(parts[kind], "")
		}
		if err := os.WriteFile("errors.txt", []byte(file), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	for text := range kinds {
		if !strings.Contains(errorTexts, "\n"+text+"\n") {
			t.Errorf("errors.txt lacks %q: run go test -update", text)
		}
	}
}

// readErrors gives the format of each error in the source that tells enough.
func readErrors(t *testing.T, dir string) map[string]Kind {
	t.Helper()
	found := map[string]Kind{}
	add := func(file, format string) {
		text := strings.TrimSpace(strings.ReplaceAll(format, "%w", "%v"))
		if !tells(longest(text)) || strings.ContainsAny(text, "\n{") {
			return
		}
		for _, part := range tellingFiles {
			if _, known := found[text]; !known && part.files.MatchString(file) {
				found[text] = part.kind
			}
		}
	}
	var described []struct {
		Code        int `json:"error_code"`
		Description string
	}
	if text, err := os.ReadFile(filepath.Join(dir, "server/errors.json")); err == nil && json.Unmarshal(text, &described) == nil {
		for _, d := range described {
			text := regexp.MustCompile(`\{\w+\}`).ReplaceAllString(d.Description, "%s")
			add("errors.json", text)
			if kind := apiErrors[strconv.Itoa(d.Code)]; kind != "" && tells(longest(text)) {
				found[text] = kind
			}
		}
	}
	for _, pattern := range []string{"server/*.go", "conf/*.go"} {
		paths, _ := filepath.Glob(filepath.Join(dir, pattern))
		for _, path := range paths {
			source, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if strings.HasSuffix(path, "_test.go") || strings.HasSuffix(path, "_generated.go") {
				continue
			}
			for function := range strings.SplitSeq(string(source), "\nfunc ") {
				for _, m := range errorCall.FindAllStringSubmatch(function, -1) {
					format, err := strconv.Unquote(m[1])
					if err == nil && (checksOptions.MatchString(function) || strings.HasSuffix(format, " gateway definitions") || strings.HasPrefix(format, "server name cannot")) {
						add("opts.go", format)
					} else if err == nil {
						add(filepath.Base(path), format)
					}
				}
			}
		}
	}
	return found
}
