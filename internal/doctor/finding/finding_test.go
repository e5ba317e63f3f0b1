package finding

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strings"
	"testing"

	"storebench/internal/nats/defect"
	"storebench/results"
)

// TestTable: each finding has a name of its own and says what to do, in commands that are whole.
func TestTable(t *testing.T) {
	declared := 0
	for _, file := range []string{"cluster.go", "lines.go", "machine.go", "store.go"} {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok {
				if name, ok := call.Fun.(*ast.Ident); ok && slices.Contains([]string{"know", "plain", "change"}, name.Name) {
					declared++
				}
			}
			return true
		})
	}
	if declared != len(table) {
		t.Errorf("%d findings are declared under %d names", declared, len(table))
	}
	for name, a := range table {
		f := a.On("nats-0")
		if f.Name != name || f.Status == results.Pass || len(f.Now)+len(f.After) == 0 {
			t.Errorf("%+v says too little", f)
		}
		for _, text := range append(append([]string{f.What}, f.Now...), f.After...) {
			if strings.Count(text, "`")%2 != 0 || strings.Contains(text, "%s") {
				t.Errorf("%s: %q", name, text)
			}
		}
	}
}

// TestAdviceNamesLoss: a step that lost data on real servers says so, and one that has a way names it.
func TestAdviceNamesLoss(t *testing.T) {
	needs := map[string]string{
		`[Rr]eplace the volume|peer-remove NAME|server_name of its own|it joins again`: "consumers with one replica",
		`[Cc]reate (these consumers|those|them|it) a(gain|new)`:                        "interest stream",
		`cop(y|ies) (the stream|them|it)( again|,)`:                                    "out of the store",
		`mount a volume`:                                 "copy its store",
		`lower max_bytes|--max-bytes`:                    "deletes",
		`out of the store`:                               "step-down",
		`STREAM STORE_DIR|catch(es)? up from the others`: "stop the publishers of interest streams",
		`all replicas are current`:                       "may lack messages",
		`mv \S+/_meta_`:                                  "have a meta leader",
		`mv STORE_DIR/jetstream/ACCOUNT`:                 "_js_/GROUP",
		`_js_/GROUP`:                                     "mkdir NEW_DIR && mv",
		`step-down STREAM`:                               "stop the applications that read",
		`stop the damaged server`:                        "other replicas are current",
		`work queue takes`:                               "remove it only when",
		`a minute apart`:                                 "were away is deleted",
		`--max-bytes`:                                    "JetStream is still on",
		`(make room|fsGroup).*restart|make room: `:       "before any restart",
	}
	for step, need := range needs {
		found := false
		for name, a := range table {
			text := strings.Join(slices.Concat(a.Now, a.After), "\n")
			if !regexp.MustCompile(step).MatchString(text) {
				continue
			}
			if found = true; !strings.Contains(text, need) {
				t.Errorf("%s lacks %q:\n%s", name, need, text)
			}
		}
		if !found {
			t.Errorf("no advice has %s", step)
		}
	}
}

// TestLeaderFirst: a damaged replica that led a stream or a consumer had messages deleted on sound ones, so these steps do not wait.
func TestLeaderFirst(t *testing.T) {
	for _, step := range []string{stopReaders, wholeLeads} {
		if !slices.Contains(ReplicasDiffer.Now, step) || slices.Contains(ReplicasDiffer.After, step) {
			t.Errorf("now %q, then %q", ReplicasDiffer.Now, ReplicasDiffer.After)
		}
	}
}

// TestMemoryStreams: an answer says once what a stop does to them, if a step of any finding stops a server.
func TestMemoryStreams(t *testing.T) {
	for _, c := range []struct {
		of   []*About
		want int
	}{
		{[]*About{IOError}, 1}, {[]*About{ReadOnly}, 1}, {[]*About{ReplicasDiffer}, 1}, {[]*About{StreamDeleted}, 1}, {[]*About{Permission, Descriptors}, 1},
		{[]*About{Throttle, NotApplying}, 1}, {[]*About{Slots, Crash, EmptyVolume, SlowStorage, Throttle}, 0},
	} {
		var found []*Finding
		for _, a := range c.of {
			found = append(found, a.On("nats-0"))
		}
		if text := fmt.Sprint(Answer(results.Fail, found)); strings.Count(text, "memory streams") != c.want {
			t.Errorf("want it %d times in %s", c.want, text)
		}
	}
}

// TestNoScalingBack: no advice repairs by scaling to one replica and back, which lost messages on real servers.
func TestNoScalingBack(t *testing.T) {
	all := fmt.Sprint(meaningsText, defect.All())
	for _, a := range table {
		all += fmt.Sprint(a.Now, a.After)
	}
	if step := regexp.MustCompile(`.{0,40}(one|1) replica,? and back`).FindString(all); step != "" {
		t.Error(step)
	}
}

func TestThreshold(t *testing.T) {
	for want, threshold := range map[string]Threshold{
		"3 % of the bytes": FullShare, "1,000 inodes": FewestInodes, "1 MiB, a rule of thumb": LargeConsumer, "over 16": FewSlots,
	} {
		if got := threshold.String(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// TestPasted: whoever tells a path cannot add to the command that it stands in.
func TestPasted(t *testing.T) {
	for dir, want := range map[string]string{
		"/var/lib/nats-1.b": "/var/lib/nats-1.b", `C:\Program Files\nats`: `C:\Program Files\nats`,
		"/x;reboot": "'/x;reboot'", "/'$(reboot)": `'/'\''$(reboot)'`, `C:\a;reboot`: `'C:\a;reboot'`,
		"/a`; `reboot #": "NAME", "/a\nreboot": "NAME", "-delete": "NAME",
	} {
		f := Finding{Now: []string{"`find STORE_DIR`"}}
		if f.At(dir); f.Now[0] != "`find "+want+"`" {
			t.Errorf("%q: %s", dir, f.Now[0])
		}
	}
}
