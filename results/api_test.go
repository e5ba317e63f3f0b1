package results_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// TestPublicAPIHasNoInternalTypes checks that other modules can name everything that the public
// packages export.
func TestPublicAPIHasNoInternalTypes(t *testing.T) {
	for _, root := range []string{"../probes", "../profiles", "../results"} {
		err := filepath.WalkDir(root, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
				return err
			}
			return checkExports(t, name)
		})
		if err != nil {
			t.Error(err)
		}
	}
}

// checkExports reports each mention of an internal package in the exported declarations of a file.
func checkExports(t *testing.T, name string) error {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, name, nil, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	internal := map[string]bool{}
	for _, spec := range file.Imports {
		importPath := strings.Trim(spec.Path.Value, `"`)
		local := path.Base(importPath)
		if spec.Name != nil {
			local = spec.Name.Name
		}
		internal[local] = strings.Contains(importPath, "/internal/")
	}
	ast.FileExports(file)
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BlockStmt:
			return false
		case *ast.FuncDecl:
			return n.Recv == nil || isExportedType(n.Recv.List[0].Type)
		case *ast.SelectorExpr:
			if pkg, ok := n.X.(*ast.Ident); ok && internal[pkg.Name] {
				t.Errorf("%s: an exported declaration mentions %s.%s", fset.Position(n.Pos()), pkg.Name, n.Sel.Name)
			}
		}
		return true
	})
	return nil
}

func isExportedType(receiver ast.Expr) bool {
	for n := range ast.Preorder(receiver) {
		if name, ok := n.(*ast.Ident); ok {
			return name.IsExported()
		}
	}
	return false
}
