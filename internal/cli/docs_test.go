package cli

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"storebench/internal/profiles"
)

// docPages returns the text of each page by its path in the repository.
func docPages(t *testing.T) map[string]string {
	t.Helper()
	names, err := fs.Glob(os.DirFS(repositoryRoot), "docs/*.md")
	if err != nil || len(names) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	pages := map[string]string{}
	for _, name := range slices.Concat(names, []string{"README.md", "CHANGELOG.md", "CONTRIBUTING.md"}) {
		pages[name] = fileText(t, inRepository(name))
	}
	return pages
}

// TestQuickStartCommands checks the README's two commands. The end-to-end tests run the first.
func TestQuickStartCommands(t *testing.T) {
	_, section, _ := strings.Cut(docPages(t)["README.md"], "\n## Quick start\n")
	_, block, _ := strings.Cut(section, "```sh\n")
	block, _, _ = strings.Cut(block, "```")
	if !regexp.MustCompile(`^go run \./cmd/storebench check [./]\S*\ngo test \./\.\.\.\n$`).MatchString(block) {
		t.Errorf("the quick start is %q, want one check of a directory and go test ./...", block)
	}
}

// TestDocumentedCommands checks that every documented command exists and accepts its flags.
func TestDocumentedCommands(t *testing.T) {
	count := 0
	for name, text := range docPages(t) {
		for _, args := range documentedCommands(text) {
			count++
			cmd, rest, err := newRoot().Find(args)
			if err == nil {
				cmd.InitDefaultHelpFlag()
				err = cmd.ParseFlags(rest)
			}
			builtIn := len(args) > 0 && (args[0] == "completion" || args[0] == "help")
			if err == nil && cmd.HasSubCommands() && !builtIn {
				err = cmd.ValidateArgs(cmd.Flags().Args()) // rejects an unknown subcommand
			}
			if err != nil {
				t.Errorf("%s: storebench %s: %v", name, strings.Join(args, " "), err)
			}
		}
	}
	if count < 20 {
		t.Errorf("found only %d commands", count)
	}
}

// outputBlock matches a text block with an optional comment before it and an optional command as
// its first line.
var outputBlock = regexp.MustCompile("(?s)(?:<!-- storebench ([^\n]*) -->\n)?```text\n(?:\\$ storebench ([^\n]*)\n)?(.*?)\n```")

// TestDocumentedOutput checks that each line of a text block is in the output of its command; "…"
// stands for omitted lines. If that command needs a volume, a comment names another that reports
// the saved run.
func TestDocumentedOutput(t *testing.T) {
	pages := docPages(t)
	t.Chdir(repositoryRoot)
	t.Setenv("COLUMNS", "")
	t.Setenv("LC_ALL", "C.UTF-8")
	count := 0
	for name, text := range pages {
		for _, block := range outputBlock.FindAllStringSubmatch(text, -1) {
			command := cmp.Or(block[1], block[2])
			if command == "" {
				continue
			}
			count++
			var args []string
			for word := range strings.FieldsSeq(command) {
				if files, _ := filepath.Glob(word); len(files) > 0 {
					args = append(args, files...)
				} else {
					args = append(args, strings.Trim(word, "'"))
				}
			}
			out, err := executeRoot(t, args...)
			lines := strings.Split(out, "\n")
			for line := range strings.SplitSeq(block[3], "\n") {
				if line != "…" && !slices.Contains(lines, line) {
					t.Errorf("%s: storebench %s (%v) does not print %q", name, command, err, line)
				}
			}
		}
	}
	if count < 10 {
		t.Errorf("found only %d output blocks", count)
	}
}

// TestDocumentedProfiles loads every YAML block that begins with a profile's name.
func TestDocumentedProfiles(t *testing.T) {
	count := 0
	for name, text := range docPages(t) {
		for _, block := range strings.Split(text, "```yaml\nname: ")[1:] {
			count++
			block, _, _ = strings.Cut(block, "```")
			if _, err := profiles.Load(tempFile(t, "example.yaml", "name: "+block)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if count == 0 {
		t.Error("found no profile")
	}
}

// TestCompatibleKeysExist checks that the summaries have every key that the reference promises.
func TestCompatibleKeysExist(t *testing.T) {
	t.Parallel()
	_, section, _ := strings.Cut(docPages(t)["docs/reference.md"], "\n## JSON keys\n")
	section, _, _ = strings.Cut(section, "\n## ")
	promised := regexp.MustCompile("`(\\.[a-z][\\w.\\[\\]]*)`").FindAllStringSubmatch(section, -1)
	found := map[string]bool{}
	var visit func(path string, value any)
	visit = func(path string, value any) {
		found[path] = true
		switch v := value.(type) {
		case map[string]any:
			for key, child := range v {
				visit(path+"."+key, child)
			}
		case []any:
			for _, child := range v {
				visit(path+"[]", child)
			}
		}
	}
	files := []string{"internal/results/testdata/released/second/throttled-member"} // its verdict has changed
	for _, sample := range []string{"check", "slow", "capacity", "pool", "regression", "rehearsal"} {
		files = append(files, "docs/samples/"+sample)
	}
	for _, file := range files {
		out, _ := executeRoot(t, "report", inRepository(file+".json.zst"), "--json") // some exit 3
		var summary any
		if err := json.Unmarshal([]byte(out), &summary); err != nil {
			t.Fatal(err)
		}
		visit("", summary)
	}
	for _, key := range promised {
		if !found[key[1]] {
			t.Errorf("no summary has %s", key[1])
		}
	}
	if len(promised) < 20 {
		t.Errorf("found only %d keys", len(promised))
	}
}

var (
	shellWord  = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|\S)+`)
	commandEnd = regexp.MustCompile(`(#|;| > ).*`)
)

// documentedCommands returns the arguments of each storebench command in the code of a page.
func documentedCommands(page string) (all [][]string) {
	unquote := strings.NewReplacer(`"`, "", "'", "")
	fence := "" // the opening line of the current code block
	for line := range strings.Lines(strings.ReplaceAll(page, "\\\n", "")) {
		if strings.HasPrefix(line, "```") {
			if fence == "" {
				fence = strings.TrimSpace(line)
			} else {
				fence = ""
			}
			continue
		}
		indented := fence == "" && strings.HasPrefix(line, "    ")
		if !indented && fence != "```sh" && !strings.HasPrefix(line, "$ ") {
			continue
		}
		for part := range strings.SplitSeq(strings.TrimPrefix(strings.TrimSpace(line), "$ "), "|") {
			var words []string
			for _, word := range shellWord.FindAllString(commandEnd.ReplaceAllString(part, ""), -1) {
				if word != "…" && word != "..." {
					words = append(words, unquote.Replace(word))
				}
			}
			if len(words) > 1 && strings.TrimPrefix(words[0], "./") == "storebench" {
				all = append(all, words[1:])
			}
		}
	}
	return all
}
