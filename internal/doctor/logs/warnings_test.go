package logs

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// quietWarnings are those that tell of nothing wrong.
var quietWarnings = map[string]bool{"harmless": true, "health-recovered": true, "quorum-resumed": true, "meta-snapshot-blocking": true, "stop-slow": true}

// TestEveryWarning: whatever nats-server warns of stands in the first lines in its own words, alone, with its head or
// behind a start; it is never another program's, and the disk is blamed for what is storage's alone.
func TestEveryWarning(t *testing.T) {
	list, err := os.ReadFile("../../../internal/nats/serverlog/testdata/lines.txt")
	if err != nil {
		t.Fatal(err)
	}
	const d = "[7] 2026/05/02 03:10:00.100000 "
	start := d + "[INF] Starting nats-server\n" + d + "[INF]   Version:  2.12.4\n" + d + "[INF] Server is ready\n"
	words := strings.NewReplacer("'%s > %s'", "'SHOP > ORDERS'", "'%s > %s > %s'", "'SHOP > ORDERS > mail'", "%s", "7.00 MB", "%v", "3s", "%+v", "{}", "%T", "x", "%d", "7", "%q", `"n-7"`, "%t", "true", "%.3f", "7.000", "%%", "%")
	speakers := map[string]string{"connection": "10.0.0.7:6222 - rid:7 - ", "store": "Filestore [ORDERS] ", "raft": "RAFT [aB3dE5fG - S-R3F-hJ7kL9mN] "}
	levels := map[string]string{"warning": "[WRN] ", "error": "[ERR] ", "fatal": "[FTL] "}
	tight := func(text string) string { return strings.Join(strings.Fields(text), "") }
	for line := range strings.Lines(string(list)) {
		f := strings.SplitN(line, " ", 4)
		if levels[f[0]] == "" {
			continue
		}
		quoted, _ := strconv.QuotedPrefix(f[3])
		format, _ := strconv.Unquote(quoted)
		kind := strings.TrimSpace(f[3][len(quoted):])
		if quietWarnings[kind] || len(format) < 16 || format[0] == '%' || len(format) < 40 && strings.Contains(format, "%") { // which may be anybody's words
			continue
		}
		text := speakers[f[2]] + words.Replace(format)
		told := tight(text[strings.LastIndex(text[:len(speakers[f[2]])], " - ")+1:])
		told = strings.TrimPrefix(told, "-")
		told = told[:min(30, len(told))]
		for _, log := range []string{text, d + levels[f[0]] + text, start + d + levels[f[0]] + text} {
			found := diagnoseFiles(t, []file{{"n0", log + "\n"}}, time.Time{})
			answer, _ := found.Answer()
			first := tight(strings.Join(answer.Text(), ""))
			if found.Foreign > 0 || !strings.Contains(first, told) {
				t.Errorf("%s\n\tis answered without it: %s", log, strings.Join(answer.Text(), "\n\t"))
			}
			if kind == "not-storage" && answer[0].Name != "CLEAR" && !strings.HasPrefix(answer[0].Value, "not storage: ") {
				t.Errorf("%s\n\tis taken for storage's: %s", log, answer[0].Value)
			}
		}
	}
}
