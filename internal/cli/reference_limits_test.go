package cli

// The limits on input files are unexported constants of the packages that read those files, so the table in the
// reference takes them from the source.

import (
	"fmt"
	"go/ast"
	goparser "go/parser"
	"go/token"
	"go/types"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"storebench/internal/text/units"
)

// inputLimits are the rows of the table. {size NAME} and {count NAME} stand for a constant of the source files.
var inputLimits = []struct {
	input   string
	sources []string
	limits  string
}{
	{"profile", []string{"internal/profiles/load.go", "internal/profiles/schema.go"},
		"{size maxFileSize}, or {size maxExpandedSize} with aliases expanded; {count maxDepth} levels; " +
			"{count maxEntries} entries per list or mapping"},
	{"workload with `--servers`", []string{"internal/profiles/workload/cluster.go"}, "{count MaxServers} servers; {count MaxClusterStreams} streams"},
	{"nats.conf", []string{"internal/nats/config/parse.go"},
		"{size maxConfigBytes} with its includes; {count maxConfigDepth} levels; {count maxConfigFiles} includes"},
	{"definitions in JSON", []string{"internal/discover/limits.go"},
		"{size maxFileSize}; {count maxNesting} levels; {count maxKeys} keys per mapping; {count maxItems} list items"},
	{"definitions in YAML", []string{"internal/discover/limits.go"},
		"{size maxYAMLSize}, and {size maxAliasSize} of expanded aliases; {count maxNesting} levels; " +
			"{count maxKeys} keys per mapping; {count maxDocuments} documents, each with {count maxItems} keys and items"},
	{"`--overrides`", []string{"internal/k8s/manifest/limits.go"},
		"one document of {size MaxOverridesSize}; {count maxOverridesDepth} levels"},
	{"result file", []string{"internal/results/limits.go"},
		"{size maxFileSize} uncompressed; {count maxDepth} levels; {count maxLength} entries or {count maxSampleLength} samples " +
			"per list; in total, {count maxEntries} entries, {count maxFields} fields, {count maxSlices} time slices " +
			"and {count maxSamples} samples"},
	{"directory of result files", []string{"internal/command/resultdir.go"}, "{count maxDirEntries} entries"},
	{"pod log", []string{"internal/results/log.go"},
		"{count maxLogRuns} runs, of {size maxLogEncoded} together; {size maxLogLine} per line"},
	{"heap profile", []string{"internal/nats/heap/heap.go"},
		"{size maxProfileBytes} uncompressed; {size maxStackBytes} of function names"},
}

func limitTable(t *testing.T) *docTable {
	placeholder := regexp.MustCompile(`\{(size|count) (\w+)\}`)
	table := newDocTable("Input", "Limits")
	for _, row := range inputLimits {
		expressions := declaredExpressions(t, row.sources)
		limits := placeholder.ReplaceAllStringFunc(row.limits, func(text string) string {
			match := placeholder.FindStringSubmatch(text)
			value := evaluateConstant(t, expressions, match[2])
			if match[1] == "size" {
				return strings.Replace(units.Size(value).Human(), ".0 ", " ", 1)
			}
			return units.Comma(value)
		})
		table.addRow(row.input, limits)
	}
	return table
}

// declaredExpressions returns the expression of each constant and variable that the source files declare, by name.
func declaredExpressions(t *testing.T, sources []string) map[string]string {
	t.Helper()
	expressions := map[string]string{}
	for _, source := range sources {
		file, err := goparser.ParseFile(token.NewFileSet(), inRepository(source), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if spec, ok := node.(*ast.ValueSpec); ok && len(spec.Values) == 1 {
				expressions[spec.Names[0].Name] = types.ExprString(spec.Values[0])
			}
		}
	}
	return expressions
}

// evaluateConstant returns the value of an integer constant, whose expression may name other constants.
func evaluateConstant(t *testing.T, expressions map[string]string, name string) int64 {
	t.Helper()
	identifier := regexp.MustCompile(`\b[A-Za-z]\w*`)
	numeric := identifier.ReplaceAllStringFunc(expressions[name], func(other string) string {
		return fmt.Sprint(evaluateConstant(t, expressions, other))
	})
	result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, numeric)
	if err != nil {
		t.Fatalf("the constant %s is %q: %v", name, numeric, err)
	}
	value, err := strconv.ParseInt(result.Value.ExactString(), 10, 64)
	if err != nil {
		t.Fatalf("the constant %s: %v", name, err)
	}
	return value
}
