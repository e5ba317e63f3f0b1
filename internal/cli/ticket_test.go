package cli

import (
	"html"
	"path/filepath"
	"strings"
	"testing"
)

func TestTicketShowsTheFlagsOfReport(t *testing.T) {
	t.Parallel()
	const want = "storebench report --threshold 'fsync.p99<1h' --threshold 'fsync.max<2h' --volume-type gp2"
	for _, name := range []string{"check", "pool", "capacity"} {
		saved := filepath.Join(t.TempDir(), "run.json")
		// The errors are the verdicts.
		page, _ := executeRoot(t, "report", inRepository("docs/samples/"+name+".json.zst"), "-o", "html", "-o", saved,
			"--volume-type", "gp2", "--threshold", "fsync.p99<1h", "--threshold=fsync.max<2h", "--fail-on", "warn", "-v")
		if !strings.Contains(html.UnescapeString(page), want+"</pre>") {
			t.Errorf("%s: the HTML page lacks %q", name, want)
		}
		later, _ := executeRoot(t, "report", saved, "-o", "markdown")
		if !strings.Contains(later, "\n"+want+"\n```") {
			t.Errorf("%s: the commands in the ticket of the saved run do not end with %q:\n%s", name, want, later)
		}
	}
}
