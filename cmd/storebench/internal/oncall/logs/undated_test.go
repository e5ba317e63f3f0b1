package logs

import (
	"strings"
	"testing"
	"time"
)

// TestUndated: without times the order of the lines in a file tells whether a server is back.
func TestUndated(t *testing.T) {
	const (
		refused = "[ERR] Error trying to connect to route (attempt 2): dial tcp 10.0.0.3:6222: connect: connection refused\n"
		made    = "[INF] 10.0.0.3:6222 - rid:9 - Route connection created\n"
		lost    = "[INF] 10.0.0.3:6222 - rid:9 - Router connection closed: Read Error\n"
		noHub   = `[ERR] Error trying to connect as leafnode to remote server "10.0.0.8:7422" (attempt 1): dial tcp 10.0.0.8:7422: i/o timeout` + "\n"
		hub     = "[INF] 10.0.0.8:7422 - lid:4 - Leafnode connection created for account: SHOP\n"
	)
	other := strings.NewReplacer("10.0.0.3", "10.0.0.4").Replace
	for _, tt := range []struct {
		name  string
		files []string
		word  string
		back  bool
	}{
		{"back", []string{refused + made}, "CLEAR", true},
		{"a hub", []string{noHub + hub}, "CLEAR", true},
		{"lost and back", []string{lost + refused + made}, "WARNING", true},
		{"the other way round", []string{made + refused}, "WARNING", false},
		{"gone again", []string{refused + made + refused}, "WARNING", false},
		{"lost again", []string{lost + made + lost}, "WARNING", false},
		{"another one", []string{refused + other(made)}, "WARNING", false},
		{"one of two", []string{refused + other(refused) + made}, "WARNING", false},
		{"files in any order", []string{refused, made}, "WARNING", false},
	} {
		var files []file
		for _, text := range tt.files {
			files = append(files, file{"n0", text})
		}
		var text string
		lines := diagnoseFiles(t, files, time.Time{}).Page().Lines
		for _, line := range lines {
			text += line.Value + "\n"
		}
		back := strings.Contains(text, "is connected since") || strings.Contains(text, "from this server, and connected again")
		if lines[0].Name != tt.word || back != tt.back {
			t.Errorf("%s: %s %s; want %s, back: %t", tt.name, lines[0].Name, text, tt.word, tt.back)
		}
	}
}
