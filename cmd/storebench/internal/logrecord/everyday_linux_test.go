package logrecord

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"storebench/cmd/storebench/internal/oncall/checkup"
	"storebench/cmd/storebench/internal/oncall/logs"
	"storebench/cmd/storebench/internal/oncall/servers"
	"storebench/cmd/storebench/internal/oncall/store"
	"storebench/internal/monitor"
	"storebench/internal/natscluster/natstest"
	"storebench/internal/serverlog"
	"storebench/internal/storedir"
	"storebench/results"
	"storebench/results/page"
)

// everyday is a case that needs no slow volume, with the right answers. They were written before the case was run.
type everyday struct {
	name  string
	right rights
	run   func(*site)
}

// The commands that are asked: of all logs, of all servers that run, and of each store. together is doctor with the logs, the
// servers and a store, at the end of a case.
const ofLogs, doctor, inspect, deep, together = "logs", "doctor", "inspect", "inspect-deep", "doctor-together"

// rights are the right answers by command. One that has none is not graded.
type rights map[string]right

// of is the right answer of a command. deep has that of inspect, if it has no other. Of together only the first word counts: CLEAR
// where both the logs and the servers are to be, and another where one of them is not.
func (r rights) of(command string) (want right, asked bool) {
	troubled := func(command string) bool { return r[command] != right{} && r[command] != good }
	switch want, asked = r[command]; {
	case !asked && command == deep:
		return r.of(inspect)
	case command != together:
		return want, asked
	case troubled(ofLogs) || troubled(doctor):
		return is(bad+"|UNKNOWN", "", "").or(r[doctor].unseen), true
	}
	return good, r[ofLogs] == good && r[doctor] == good
}

// right is an answer as regular expressions.
type right struct {
	word   string // the first one
	what   string // in the first sentence
	who    string // there too; doctor and inspect may name it in the evidence of that sentence
	unseen string // what CLEAR must say, where the command has no evidence
}

func is(word, what, who string) right { return right{word: word, what: what, who: who} }

func (r right) or(unseen string) right { r.unseen = unseen; return r }

// TestEveryday records each case of which nothing is kept yet, and grades the answers.
func TestEveryday(t *testing.T) {
	if *into == "" {
		t.Skip("it takes minutes: scripts/record-logs.sh runs it")
	}
	var counting sync.Mutex
	counts := map[string]int{}
	t.Cleanup(func() {
		for _, row := range slices.Sorted(maps.Keys(counts)) {
			t.Logf("%s: %d", row, counts[row])
		}
	})
	for table, cases := range map[string][]everyday{"everyday": everydays, "losses": losses, "later": laterLosses, "uses": uses} {
		for _, c := range cases {
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				dir := filepath.Join(*into, c.name+*suffix)
				if _, err := os.Stat(dir); err != nil {
					c.record(t, dir)
				}
				for _, command := range []string{ofLogs, doctor, inspect, deep, together} {
					want, asked := c.right.of(command)
					if !asked {
						continue
					}
					said := answerOf(t, command, dir)
					grade := want.grade(command, said)
					counting.Lock()
					counts[fmt.Sprintf("%s, %s, %s, %s", command, table, map[bool]string{true: "healthy", false: "trouble"}[want.word == healthy], grade)]++
					counting.Unlock()
					t.Logf("%s, %s: %s\n%s", filepath.Base(dir), command, grade, strings.Join(said.Lines.Text(), "\n"))
					if why := excuse(command, c.name); why != "" && grade != "right" {
						t.Log(why)
					} else if grade != "right" && grade != saysUnseen {
						t.Errorf("%s: want %s, %s, %s", command, want.word, want.what, want.who)
					}
				}
			})
		}
	}
}

// excuse is why a command, or one that it is made of, is known to miss the right answer of a case.
func excuse(command, name string) (why string) {
	for _, part := range append(map[string][]string{deep: {inspect}, together: {ofLogs, doctor, inspect}}[command], command) {
		why = cmp.Or(beyond[part+" "+name], why)
	}
	return why
}

// record runs a case. Stores are inspected where it says so, else at its end; healthy ones also after a stop.
func (c everyday) record(t *testing.T, dir string) {
	program := *server
	if program == "" {
		program = natstest.Program(t)
	}
	s := newSite(t, program)
	c.run(s)
	s.pass(3)
	s.ask()
	if _, inspected := s.said[inspect]; !inspected {
		s.inspect()
	}
	logs := s.logs()
	if c.right[inspect].word == healthy {
		s.stop(s.up()...).inspect()
	}
	s.keep(dir, logs)
}

// said is an answer, with the evidence of its first finding.
type said struct {
	Status results.Status
	Lines  page.Lines
	Why    page.Lines
}

func saidOn(p page.Page, status results.Status) said {
	a := said{Status: status, Lines: p.Lines}
	if i := slices.IndexFunc(p.Parts, func(p page.Part) bool { return strings.HasPrefix(p.Title, "Why") }); i >= 0 {
		a.Why = p.Parts[i].Lines
	}
	return a
}

// ask asks the servers that run, as doctor does from another machine. Of the others it is not told.
func (s *site) ask() {
	var asked []*monitor.Server
	for _, i := range s.up() {
		at, err := monitor.At("http://" + s.host(i) + ":8222")
		s.must(err)
		asked = append(asked, at)
	}
	seen := checkup.Seen{At: time.Now()}
	for _, w := range monitor.Watch(s.Context(), asked, 5*time.Second, 5*time.Second) {
		if w.Answered() {
			seen.Servers = append(seen.Servers, servers.Watched{Watched: w})
		}
	}
	s.seen = []checkup.Seen{seen}
	for i := range s.configs { // as on the machine of each
		if found, err := storedir.Read(s.Context(), s.path(i, "/jetstream"), storedir.Options{}); err == nil {
			seen.Store = store.Inspect(found, store.Volume{})
			s.seen = append(s.seen, seen)
		}
	}
}

// inspect reads every store as it is now. The worst answer so far counts.
func (s *site) inspect() *site {
	dirs, _ := filepath.Glob(s.work + "/nats-?/jetstream")
	for _, dir := range dirs {
		for _, command := range []string{inspect, deep} {
			found, err := storedir.Read(s.Context(), dir, storedir.Options{Deep: command == deep})
			s.must(err)
			i := store.Inspect(found, store.Volume{})
			i.AddDefects()
			if before, has := s.said[command]; !has || i.Status > before.Status {
				s.said[command] = saidOn(i.Page(), i.Status)
			}
		}
	}
	return s
}

// answerOf is the answer of a command: inspect's as it was kept, the others are made anew from what was seen.
func answerOf(t *testing.T, command, dir string) (a said) {
	kept := func(name string, into any) {
		text, err := os.ReadFile(filepath.Join(dir, name+".json"))
		if err == nil {
			err = json.Unmarshal(text, into)
		}
		if err != nil {
			t.Fatalf("%v: remove the directory to record it anew", err)
		}
	}
	switch command {
	case ofLogs:
		return said{Lines: diagnosis(t, dir, false).Page().Lines}
	case inspect, deep:
		kept(command, &a)
		return a
	}
	var all []checkup.Seen
	if kept("seen", &all); command == doctor {
		all = all[:1]
	}
	for _, seen := range all { // the worst answer counts
		if command == together {
			seen.Logs = diagnosis(t, dir, len(seen.Servers) > 0)
		}
		if c := checkup.Check(&seen); a.Lines == nil || c.Verdict >= a.Status {
			a = saidOn(c.Page(), c.Verdict)
		}
	}
	return a
}

// diagnosis is that of the logs of a case.
func diagnosis(t *testing.T, dir string, besideServers bool) *logs.Diagnosis {
	paths, _ := filepath.Glob(filepath.Join(dir, "*.log"))
	l := logs.Lines{Whole: besideServers}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err == nil {
			err = (serverlog.Parser{}).Read(bytes.NewReader(text), l.Source(strings.TrimSuffix(filepath.Base(path), ".log")).Add)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return l.Diagnose()
}

const saysUnseen = "CLEAR, and says what it cannot see"

// grade is right, half right, silent, misleading or CLEAR; of healthy servers right or a false alarm.
func (r right) grade(command string, a said) string {
	words := func(lines page.Lines) string {
		return strings.Join(strings.Fields(strings.Join(lines.Text(), " ")), " ")
	}
	word, first, whole := a.Lines[0].Name, a.Lines[0].Value, words(a.Lines)+" "+words(a.Why)
	has := func(pattern, text string) bool { return regexp.MustCompile(pattern).MatchString(text) }
	switch {
	case has(r.word, word) && has(r.what, first) && (has(r.who, first) || command != ofLogs && has(r.who, whole)):
		return "right"
	case r.word == healthy:
		return "false alarm, " + word
	case word == healthy && r.unseen != "" && has(r.unseen, first):
		return saysUnseen
	case word == healthy:
		return healthy
	case has(r.what, whole):
		return "half right"
	case word == "UNKNOWN":
		return "silent"
	}
	return "misleading"
}
