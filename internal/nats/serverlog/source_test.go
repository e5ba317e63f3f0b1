package serverlog

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

const natsModule = "github.com/nats-io/nats-server/v2"

// natsDir is where the module of this build lies: DIR/v2@VERSION.
var natsDir = sync.OnceValues(func() (string, error) {
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", natsModule).Output()
	if err != nil {
		return "", fmt.Errorf("find nats-server's source: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
})

// logLine is a line that nats-server's source logs.
type logLine struct {
	level  Level
	by     speaker
	format string
}

// logCall finds the functions that log, by their level.
var logCall = regexp.MustCompile(`^(?:\w*?(Debug|Notice|Warn|Error|Fatal)f|(debug|warn|error)|(warn)f|rateLimit(Warn)|sendErrAnd(Err)|(Error))$`)

// names are what constants, variables and the like may stand for.
type names map[string][]ast.Expr

// readSource gives the lines that the nats-server in a directory may log.
func readSource(dir string) (map[logLine]bool, error) {
	var files []*ast.File
	global := names{}
	for _, pattern := range []string{"main.go", "server/*.go", "server/*/*.go"} {
		paths, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			return nil, err
		}
		for _, path := range paths {
			if strings.HasSuffix(path, "_test.go") || strings.HasSuffix(path, "server/log.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			files = append(files, file)
			for _, d := range file.Decls {
				if d, ok := d.(*ast.GenDecl); ok {
					global.add(d)
				}
			}
		}
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s holds no nats-server", dir)
	}
	lines := map[logLine]bool{}
	for _, file := range files {
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil && (f.Recv == nil || !logCall.MatchString(f.Name.Name)) {
				global.readFunction(f, lines)
			}
		}
	}
	return lines, nil
}

// add notes what is declared or assigned below a node.
func (n names) add(below ast.Node) {
	ast.Inspect(below, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.ValueSpec:
			for i, name := range node.Names {
				if i < len(node.Values) {
					n[name.Name] = append(n[name.Name], node.Values[i])
				}
			}
		case *ast.AssignStmt:
			for i, to := range node.Lhs {
				if len(node.Rhs) == len(node.Lhs) {
					n[types.ExprString(to)] = append(n[types.ExprString(to)], node.Rhs[i])
				}
			}
		}
		return true
	})
}

// readFunction adds the lines of a function. What healthz finds is logged once an hour by another one.
func (n names) readFunction(f *ast.FuncDecl, lines map[logLine]bool) {
	local := names{}
	local.add(f.Body)
	if f.Name.Name == "healthz" {
		for _, text := range append(local["health.Error"], local["desc"]...) {
			for _, format := range n.formats([]ast.Expr{text}, local, 0) {
				lines[logLine{Warning, server, format}] = true
			}
		}
	}
	ast.Inspect(f.Body, func(node ast.Node) bool {
		call, ok := node.(*ast.CallExpr)
		if !ok || len(call.Args) == 0 {
			return true
		}
		if types.ExprString(call.Fun) == "respondToUpdate" { // logs its fourth argument and an error
			for _, format := range n.formats(call.Args[3:], local, 0) {
				lines[logLine{Error, server, format + " - %s"}] = true
			}
		}
		through, function := "n", types.ExprString(call.Fun) // Raft's own have short names for it
		if to, ok := call.Fun.(*ast.SelectorExpr); ok {
			through, function = types.ExprString(to.X), to.Sel.Name
		} else if _, literal := call.Args[0].(*ast.BasicLit); !literal {
			return true
		}
		m := logCall.FindStringSubmatch(function)
		if m == nil || through == "fmt" || through == "http" {
			return true
		}
		level := levelOf(strings.ReplaceAll(strings.Join(m[1:], ""), "Notice", "info"))
		for _, format := range n.formats(call.Args, local, 0) {
			lines[logLine{level, speakerOf(through, function), format}] = true
		}
		return true
	})
}

var throughClient = regexp.MustCompile(`^(c|pc|ec|w|old|s\.sys\.client)$`)

// speakerOf tells who logs by what it logs through.
func speakerOf(through, function string) speaker {
	switch {
	case through == "fs" || through == "mb.fs":
		return store
	case through == "n" && strings.ToLower(function) == function && function != "warnf": // that is the server's, passed as an argument
		return raft
	case throughClient.MatchString(through):
		return connection
	}
	return server
}

// formats are what the first of some arguments may be; "%s" where that cannot be told.
func (n names) formats(args []ast.Expr, local names, depth int) (all []string) {
	if depth > 4 {
		return []string{"%s"}
	}
	of := func(e ...ast.Expr) []string { return n.formats(e, local, depth+1) }
	switch e := args[0].(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		if (text == "%s" || text == "%v") && len(args) > 1 {
			return of(args[1:]...)
		}
		return []string{strings.TrimRight(text, "\n")}
	case *ast.BinaryExpr:
		for _, a := range of(e.X) {
			for _, b := range of(e.Y) {
				all = append(all, a+b)
			}
		}
		return all
	case *ast.CallExpr:
		if to, ok := e.Fun.(*ast.SelectorExpr); ok && (to.Sel.Name == "Sprintf" || to.Sel.Name == "New" || to.Sel.Name == "Errorf") {
			return of(e.Args...)
		} else if ok && to.Sel.Name == "Error" {
			return of(to.X)
		}
	case *ast.SelectorExpr:
		return of(e.Sel)
	case *ast.Ident:
		known := local[e.Name]
		if known == nil {
			known = n[e.Name]
		}
		for _, one := range known {
			all = append(all, of(one)...)
		}
	}
	if all == nil {
		all = []string{"%s"}
	}
	return all
}
