package truth

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/results"
)

// TestTruthTable runs the rows that have a short form, one for each kind of fault: a part of
// the profile's steps, with the profile's own limits. A volume that fails must do so beside
// others, too; one that must not gets the machine for itself.
func TestTruthTable(t *testing.T) {
	for _, row := range truthTable {
		if row.short == nil {
			continue
		}
		t.Run(row.volume+", "+row.profile, func(t *testing.T) {
			if slices.Contains(row.want, results.Fail) {
				t.Parallel()
			}
			ask := func() answer {
				a, broken := row.ask(t, row.short)
				if broken != "" {
					t.Fatal(broken)
				}
				return a
			}
			answer := ask()
			for try := 1; answer.unsettled(row) && answer.Again(try); try++ {
				answer = ask()
			}
			// What a row makes scarce itself must be named, however much it is.
			if answer.unsettled(row) && answer.Loud() && row.excuse == "" {
				t.Skipf("not as it should be again and again, while this machine was short of CPU %.0f %% of the time\n%s", 100*answer.Run.Lost(), answer.Stdout)
			}
			for _, wrong := range slices.Concat(answer.wrong(row), answer.blamed(row)) {
				t.Error(wrong)
			}
			if t.Failed() {
				t.Logf("%s\n%s", answer.Stdout, answer.Stderr)
			}
		})
	}
}

// answer is what the program said of a row's volume.
type answer struct{ programtest.Answer }

// ask makes the row's volume and has the program check it. broken says why there is no
// answer, or why it is none.
func (row truth) ask(t *testing.T, args []string) (a answer, broken string) {
	t.Helper()
	v := row.make(t)
	doc := filepath.Join(t.TempDir(), "run.json")
	line := slices.Concat(v.enter, []string{programtest.Path, "check", v.dir, row.failFast(), "--verbose", "-o", "text", "-o", "json=" + doc}, row.profileFlags(), row.args, args)
	cmd := programtest.Command(t, line[0], line[1:]...)
	ctx, over := context.WithCancel(t.Context())
	beside := make(chan struct{})
	go func() {
		defer close(beside)
		if v.during != nil {
			v.during(ctx)
		}
	}()
	if v.begin != nil {
		v.begin()
	}
	a = answer{programtest.Answer{Outcome: programtest.Finish(t, cmd)}}
	over()
	<-beside
	if _, err := os.Stat(doc); err != nil {
		return a, fmt.Sprintf("exit code %d and no document\n%s\n%s", a.Code, a.Stdout, a.Stderr)
	}
	a.Run = programtest.Document(t, doc)
	if v.after != nil {
		v.after(t)
	}
	if t.Failed() {
		broken = "what happened to the volume beside the run is not as it should be"
	}
	return a, broken
}

// failFast has the run judge all limits where the row names some, and end early where it asks for the verdict alone.
func (row truth) failFast() string {
	return fmt.Sprintf("--fail-fast=%v", len(row.fails)+len(row.warns)+len(row.keeps)+len(row.says) == 0)
}

// unsettled says that the answer is not the row's, though no false one: a false fail
// is one on any machine, and so is a false pass.
func (a answer) unsettled(row truth) bool {
	status := a.Run.Verdict.Measured()
	falsely := (status == results.Fail || status == results.Pass) && !slices.Contains(row.want, status)
	return !falsely && len(a.wrong(row))+len(a.blamed(row)) > 0
}

func (a answer) inconclusive(row truth) bool {
	return a.Run.Verdict.Status == results.Inconclusive && !slices.Contains(row.want, results.Inconclusive)
}

var exitCodes = map[results.Status]int{results.Pass: 0, results.Warn: 0, results.Fail: 3, results.Incomplete: 4, results.Inconclusive: 4}

// wrong lists what is not as the row has it, causes aside.
func (a answer) wrong(row truth) []string {
	var all []string
	status := a.Run.Verdict.Measured() // short rows skip steps
	if !slices.Contains(row.want, status) || a.Code != exitCodes[a.Run.Verdict.Status] {
		all = append(all, fmt.Sprintf("verdict %s with exit code %d, want one of %v", status, a.Code, row.want))
	}
	for want, names := range map[results.Status][]string{results.Fail: row.fails, results.Warn: row.warns} {
		for _, name := range names {
			if f, ok := a.finding(name); !ok || f.Status != want || f.Undecided {
				all = append(all, fmt.Sprintf("%s is %s (%s), want %s", name, f.Status, f.Reason(), want))
			}
		}
	}
	for _, step := range row.keeps {
		if !slices.ContainsFunc(a.Run.Verdict.Findings, func(f results.Finding) bool { return f.Step == step && f.Status == results.Pass }) {
			all = append(all, fmt.Sprintf("no limit passes at %s", step))
		}
	}
	for _, f := range a.unkept(row) {
		all = append(all, fmt.Sprintf("%s at %s fails: %s", f.Name, f.Step, f.Reason()))
	}
	if row.excuse != "" && status == results.Inconclusive && !slices.ContainsFunc(a.Run.Verdict.Findings, func(f results.Finding) bool {
		return f.Status == results.Inconclusive && f.Cause != nil && f.Cause.Name == row.excuse
	}) {
		all = append(all, fmt.Sprintf("inconclusive, and no undecided limit has the cause %s", row.excuse))
	}
	for _, part := range row.says {
		named := slices.ContainsFunc(a.Run.Verdict.Findings, func(f results.Finding) bool { return f.Name == part })
		if !named && !strings.Contains(strings.Join(strings.Fields(a.Stdout), " "), part) { // lines are folded
			all = append(all, fmt.Sprintf("the report does not say %q", part))
		}
	}
	return all
}

// unkept are the findings that fail in a step in which none may.
func (a answer) unkept(row truth) []results.Finding {
	var all []results.Finding
	for _, f := range a.Run.Verdict.Findings {
		if slices.Contains(row.keeps, f.Step) && f.Status == results.Fail {
			all = append(all, f)
		}
	}
	return all
}

// blamed lists the findings with another cause than the row's.
func (a answer) blamed(row truth) []string {
	if row.cause == "" {
		return nil
	}
	var all []string
	for _, f := range a.explained(row) {
		if f.Cause == nil || f.Cause.Name != row.cause {
			all = append(all, fmt.Sprintf("cause of %s: %v, want %s", f.Name, f.Cause, row.cause))
		}
	}
	return all
}

// explained are the findings whose cause the row knows: those that it names, or
// all that failed.
func (a answer) explained(row truth) []results.Finding {
	var all []results.Finding
	for _, name := range slices.Concat(row.fails, row.warns) {
		if f, ok := a.finding(name); ok {
			all = append(all, f)
		}
	}
	if len(all) > 0 {
		return all
	}
	for _, f := range a.Run.Verdict.Findings {
		if f.Status == results.Fail {
			all = append(all, f)
		}
	}
	return all
}

// finding is the worst of a limit's findings.
func (a answer) finding(name string) (worst results.Finding, found bool) {
	for _, f := range a.Run.Verdict.Findings {
		if strings.HasPrefix(f.Name, name) && (!found || f.Status == results.Fail) {
			worst, found = f, true
		}
	}
	return worst, found
}
