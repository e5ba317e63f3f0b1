package logrecord

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"storebench/cmd/storebench/internal/oncall/logs"
	"storebench/internal/natscluster/natstest"
	"storebench/internal/serverlog"
)

// everyday is a case that needs no slow volume, with the right answer. That was written before the case was run.
type everyday struct {
	name string
	// word is the first one, what and who are in the first sentence: regular expressions.
	word, what, who string
	run             func(*site)
}

// TestEveryday records each case of which there are no logs yet, and grades what storebench logs answers.
func TestEveryday(t *testing.T) {
	if *into == "" {
		t.Skip("it takes minutes: scripts/record-logs.sh runs it")
	}
	for _, c := range everydays {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(*into, c.name+*suffix)
			if _, err := os.Stat(dir); err != nil {
				program := *server
				if program == "" {
					program = natstest.Program(t)
				}
				s := newSite(t, program)
				c.run(s)
				s.pass(3).keep(dir)
			}
			grade, answer := c.grade(t, dir)
			t.Logf("%s: %s\n%s", filepath.Base(dir), grade, answer)
			if why := beyond[c.name]; why != "" && grade != "right" {
				t.Skip(why)
			} else if grade != "right" {
				t.Errorf("want %s, %s, %s", c.word, c.what, c.who)
			}
		})
	}
}

// grade is right, half right, silent or misleading; of healthy servers right or a false alarm.
func (c everyday) grade(t *testing.T, dir string) (grade, answer string) {
	paths, _ := filepath.Glob(filepath.Join(dir, "*.log"))
	var l logs.Lines
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err == nil {
			err = serverlog.Read(bytes.NewReader(text), l.Source(strings.TrimSuffix(filepath.Base(path), ".log")).Add)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	lines := l.Diagnose().Page().Lines
	word, first, answer := lines[0].Name, lines[0].Value, strings.Join(lines.Text(), "\n")
	has := func(pattern, text string) bool { return regexp.MustCompile(pattern).MatchString(text) }
	switch {
	case has(c.word, word) && has(c.what, first) && has(c.who, first):
		return "right", answer
	case c.word == healthy:
		return "false alarm", answer
	case word != healthy && has(c.what, strings.Join(strings.Fields(answer), " ")):
		return "half right", answer
	case word == "UNKNOWN":
		return "silent", answer
	}
	return "misleading", answer
}
