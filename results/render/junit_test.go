package render

import (
	"bytes"
	"encoding/xml"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jstemmer/go-junit-report/v2/junit"

	"storebench/results/compare"
)

func TestJUnitSuitePerClass(t *testing.T) {
	inClass := func(class string, g compare.Group) compare.Group {
		g.Labels = map[string]string{"storage-class": class}
		return g
	}
	c := newComparison(t, compare.Options{},
		inClass("gp3", group("gp3 a", passRun(t))), inClass("gp3", group("gp3 b", passRun(t))),
		group("warns", warnRun(t)), group("fails", failRun(t)), group("skips", partialRun(t)), compare.Group{Name: "pending", Reason: "exceeded quota"})
	c.RequireAll()
	for _, c.WarningsFail = range []bool{false, true} {
		var out bytes.Buffer
		var read junit.Testsuites
		if err := compareJUnit(&out, c); err != nil {
			t.Fatal(err)
		}
		if err := xml.Unmarshal(out.Bytes(), &read); err != nil {
			t.Fatal(err)
		}
		passed := map[string]bool{}
		for _, suite := range read.Suites {
			passed[suite.Name] = suite.Tests > 0 && suite.Failures+suite.Errors == 0
		}
		want := map[string]bool{"gp3": true, "warns": !c.WarningsFail, "fails": false, "skips": false, "pending": false}
		if diff := cmp.Diff(want, passed); diff != "" || len(read.Suites) != len(want) {
			t.Errorf("WarningsFail %v: %d suites, passed (-want +got):\n%s", c.WarningsFail, len(read.Suites), diff)
		}
	}
}
