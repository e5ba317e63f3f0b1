package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"storebench/profiles"
)

// docPages changes to the repository root and returns the text of each page by its path.
func docPages(t *testing.T) map[string]string {
	t.Helper()
	t.Chdir(repositoryRoot)
	names, err := filepath.Glob("docs/*.md")
	if err != nil || len(names) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	pages := map[string]string{}
	for _, name := range append(names, "README.md", "CONTRIBUTING.md") {
		pages[name] = fileText(t, name)
	}
	return pages
}

// TestQuickStart checks the README's two commands. The end-to-end tests run the first.
func TestQuickStart(t *testing.T) {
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
			if err == nil && cmd.HasSubCommands() && args[0] != "completion" && args[0] != "help" {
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

// TestDocumentedOutput runs the command at the top of each text block, which reads recorded data.
// Every other line of the block must be in its output; … stands for omitted lines.
func TestDocumentedOutput(t *testing.T) {
	t.Setenv("COLUMNS", "")
	for name, text := range docPages(t) {
		for _, block := range strings.Split(text, "```text\n$ storebench ")[1:] {
			block, _, _ = strings.Cut(block, "\n```")
			command, shown, _ := strings.Cut(block, "\n")
			var args []string
			for _, word := range strings.Fields(command) {
				if files, _ := filepath.Glob(word); len(files) > 0 {
					args = append(args, files...)
				} else {
					args = append(args, word)
				}
			}
			out, err := executeRoot(t, args...)
			lines := strings.Split(out, "\n")
			for line := range strings.SplitSeq(shown, "\n") {
				if line != "…" && !slices.Contains(lines, line) {
					t.Errorf("%s: storebench %s (%v) does not print %q", name, command, err, line)
				}
			}
		}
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

func TestDocumentedLinks(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^)#:]+)(?:#[^)]*)?\)`)
	for name, text := range docPages(t) {
		for _, found := range link.FindAllStringSubmatch(text, -1) {
			if _, err := os.Stat(filepath.Join(filepath.Dir(name), found[1])); err != nil {
				t.Errorf("%s links to %s: %v", name, found[1], err)
			}
		}
	}
}

var (
	shellWord  = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|\S)+`)
	commandEnd = regexp.MustCompile(`(#|;| > ).*`)
)

// documentedCommands returns the arguments of each storebench command in the code of a page.
func documentedCommands(page string) (all [][]string) {
	unquote := strings.NewReplacer(`"`, "", "'", "")
	fenced := false
	for line := range strings.Lines(page) {
		if strings.HasPrefix(line, "```") {
			fenced = !fenced && !strings.HasPrefix(line, "```text")
			continue
		}
		if !fenced && !strings.HasPrefix(line, "    ") {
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
