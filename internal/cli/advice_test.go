package cli

import (
	"go/ast"
	goparser "go/parser"
	"go/token"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/k8s/k8scmd"
	"storebench/internal/profiles"
)

// foreignFlags are the flags of other programs, by the directory or file whose strings may have them.
var foreignFlags = map[string]string{
	"internal/k8s/k8scmd":        "watch tail prefix ignore-errors",              // kubectl
	"internal/doctor/doctorcmd":  "tail prefix",                                  // kubectl
	"internal/k8s":               "cascade field-selector subresource tail type", // kubectl
	"internal/discover/table.go": "names",                                        // the nats CLI
	"internal/engine/input":      "follow",                                       // kubectl
	"internal/results/log.go":    "tail",                                         // kubectl
	"internal/engine/runner":     "pids-limit shm-size",                          // docker
	"internal/sys/volume":        "noflush",                                      // dmsetup
}

// harness has the directories that are not in the binary. They have flags of their own, and run many programs.
var harness = []string{"internal/testutil", "internal/lab"}

// flagName matches a long flag.
var flagName = regexp.MustCompile(`(?:^|[^\w-])--([a-z][a-z0-9]*(?:-[a-z0-9]+)*)`)

// TestAdviceNamesRealFlags checks that every flag in an error, a piece of advice, a help text or a
// built-in profile exists, and that one which follows a command is a flag of that command.
func TestAdviceNamesRealFlags(t *testing.T) {
	t.Parallel()
	flagsOf := map[string][]string{} // by command, such as "k8s check"
	var all, commands []string
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		name := strings.TrimPrefix(cmd.CommandPath(), "storebench ")
		cmd.InitDefaultHelpFlag()
		cmd.Flags().VisitAll(func(f *pflag.Flag) { flagsOf[name] = append(flagsOf[name], f.Name) })
		all = append(all, flagsOf[name]...)
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
		if cmd.HasParent() {
			commands = append(commands, name) // after its subcommands, which must match first
		}
	}
	visit(newRoot())
	// A command line ends with its line, its clause or its quotation. Without "storebench", a command
	// counts only if a flag follows at once.
	names := strings.Join(commands, "|")
	commandLine := regexp.MustCompile(`storebench (` + names + `)\b((?:[^\n|;()` + "`" + `,.:]|[,.:]\S)*)|` +
		`(?:^|[^\w-])(` + names + `)( --[\w-]+)`)

	checked := 0
	for file, texts := range programTexts(t) {
		inHarness := slices.ContainsFunc(harness, func(dir string) bool { return strings.HasPrefix(file, dir) })
		var foreign []string
		for prefix, flags := range foreignFlags {
			if strings.HasPrefix(file, prefix) {
				foreign = append(foreign, strings.Fields(flags)...)
			}
		}
		require := func(known []string, text, owner string) {
			for _, m := range flagName.FindAllStringSubmatch(text, -1) {
				checked++
				if !slices.Contains(known, m[1]) {
					t.Errorf("%s: --%s is not a flag of %s: %.200q", file, m[1], owner, text)
				}
			}
		}
		for _, text := range texts {
			if !inHarness {
				require(slices.Concat(all, foreign), text, "any command")
			}
			for _, m := range commandLine.FindAllStringSubmatch(text, -1) {
				if inHarness && m[1] == "" {
					continue
				}
				command := m[1] + m[3]
				own, ofPod, _ := strings.Cut(m[2]+m[4], " -- ")
				require(flagsOf[command], own, command)
				require(k8scmd.PodFlags, ofPod, "a job")
			}
		}
	}
	if checked < 300 {
		t.Errorf("found only %d flags", checked)
	}
}

// programTexts returns the string constants of the Go files other than tests, and the built-in profiles.
func programTexts(t *testing.T) map[string][]string {
	t.Helper()
	texts := map[string][]string{}
	for _, name := range profiles.Names() {
		file := "profiles/builtin/" + name + ".yaml"
		texts[file] = []string{fileText(t, inRepository(file))}
	}
	err := fs.WalkDir(os.DirFS(repositoryRoot), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && path != "." && (entry.Name() == "testdata" || entry.Name()[0] == '.'):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		file, err := goparser.ParseFile(token.NewFileSet(), inRepository(path), nil, goparser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			text, ok := stringValue(n)
			if ok {
				texts[path] = append(texts[path], text)
			}
			return !ok
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return texts
}

// stringValue returns the value of a string literal, or of a sum of them.
func stringValue(n ast.Node) (string, bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(n.Value)
		return text, err == nil
	case *ast.BinaryExpr:
		left, leftOK := stringValue(n.X)
		right, rightOK := stringValue(n.Y)
		return left + right, leftOK && rightOK && n.Op == token.ADD
	}
	return "", false
}
