package doctor

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// destructiveCommand matches shell and nats CLI commands that delete or overwrite data.
var destructiveCommand = regexp.MustCompile(`(^|[\s"` + "`" + `;|&])(rm|rmdir|mv|truncate|dd|mkfs\S*|fsck\S*|kill|pkill) [-/{A-Z]` +
	`|nats [a-z ]*\b(rm|rmm|del|delete|purge|edit|update|peer-remove|restore|seal)\b|kubectl (delete|rollout|scale)`)

// TestAdviceDestroysNoData checks every string literal of the analyzers.
func TestAdviceDestroysNoData(t *testing.T) {
	for _, command := range []string{`"rm -r {store}"`, `"nats stream edit S --max-bytes=1G"`, `"mkdir D && mv STORE_DIR D"`, `"nats server cluster peer-remove n0"`} {
		if !destructiveCommand.MatchString(command) {
			t.Fatalf("%s is not recognized", command)
		}
	}
	var literals int
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			if s, ok := node.(*ast.BasicLit); ok && s.Kind == token.STRING {
				literals++
				if destructiveCommand.MatchString(s.Value) {
					t.Errorf("%s: %s", path, s.Value)
				}
			}
		}
		return nil
	})
	if err != nil || literals == 0 {
		t.Errorf("%d literals, %v", literals, err)
	}
}
