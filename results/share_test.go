package results_test

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/results"
)

// judged is what a verdict says in figures and statuses.
func judged(run *results.Run) []string {
	v := results.Judge(run)
	all := []string{v.Status.String(), fmt.Sprint(v.Skipped)}
	for _, f := range v.Findings {
		words := []any{f.Name, f.Step, f.Word(), f.NoData}
		for _, x := range []*float64{f.Observed, f.Low, f.High, f.Headroom} {
			if x != nil {
				words = append(words, *x)
			}
		}
		if f.Cause != nil {
			words = append(words, f.Cause.Name)
		}
		all = append(all, fmt.Sprint(words...))
	}
	return all
}

// saved is a run as a reader of its document has it.
func saved(t *testing.T, run *results.Run) *results.Run {
	t.Helper()
	text, err := results.Document{Run: run, Rules: results.Rules}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	again, err := results.Read("shared", bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return again
}

// TestSharedCorpus: each recorded run gets the same verdict, finding by finding, once it is shared,
// and says nothing of its machine any more. What is shared stays as it is.
func TestSharedCorpus(t *testing.T) {
	machine := regexp.MustCompile(`/mnt|/dev/|loop\d|-fc-v|\$G|127\.0\.0\.1`)
	for e, run := range corpusRuns(t) {
		shared := saved(t, run.Shared())
		if diff := cmp.Diff(judged(run), judged(shared)); diff != "" {
			t.Errorf("%s is judged otherwise (-run +shared):\n%s", e.File, diff)
		}
		texts(reflect.ValueOf(shared), "run", func(at, text string) {
			if machine.MatchString(text) || text == run.ID || text != "" && text == run.Labels["class"] {
				t.Errorf("%s: %s: %q is in what is shared", e.File, at, text)
			}
		})
		if shared.Started.Format("2006-01-02 15:04:05.999") != run.Started.Format("2006-01-02")+" 00:00:00" {
			t.Errorf("%s: it began at %v", e.File, shared.Started)
		}
		if again := shared.Shared(); !reflect.DeepEqual(shared, again) {
			t.Errorf("%s: shared again it differs:\n%s", e.File, cmp.Diff(shared, again))
		}
	}
}

// secret names a path, a host, an address and a customer.
const secret = "/srv/acme db7.acme.example 10.1.2.3"

// plant puts a text into every string of a value, and something into every list, map and pointer.
func plant(v reflect.Value, text string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		plant(v.Elem(), text)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		plant(v.Index(0), text)
		plant(v.Index(1), text)
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf(text), reflect.ValueOf(text))
	case reflect.Struct:
		if at, is := v.Addr().Interface().(*time.Time); is {
			*at = time.Date(2026, 3, 1, 17, 42, 7, 0, time.FixedZone("", 3600))
			return
		}
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				plant(v.Field(i), text)
			}
		}
	}
}

// texts visits every text of a value with the fields that lead to it.
func texts(v reflect.Value, at string, visit func(at, text string)) {
	switch v.Kind() {
	case reflect.String:
		visit(at, v.String())
	case reflect.Pointer:
		if !v.IsNil() {
			texts(v.Elem(), at, visit)
		}
	case reflect.Slice:
		for i := range v.Len() {
			texts(v.Index(i), at, visit)
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			texts(key, at, visit)
			texts(v.MapIndex(key), at, visit)
		}
	case reflect.Struct:
		if at, is := v.Interface().(time.Time); is {
			visit("a time", at.Format("15:04:05 -0700"))
		}
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				texts(v.Field(i), at+"."+field.Name, visit)
			}
		}
	}
}

// TestSharedSecrets: whatever field of a document a path, a host's name or an address stands in, it
// is not shared.
func TestSharedSecrets(t *testing.T) {
	run, planted := &results.Run{}, 0
	plant(reflect.ValueOf(run).Elem(), secret)
	texts(reflect.ValueOf(run), "run", func(_, text string) {
		if text == secret {
			planted++
		}
	})
	if planted < 200 {
		t.Fatalf("only %d secrets are planted", planted)
	}
	leak := regexp.MustCompile(`acme|srv|db7|10\.1|17:42`)
	texts(reflect.ValueOf(run.Shared()), "run", func(at, text string) {
		if leak.MatchString(text) {
			t.Errorf("%s: %q is shared", at, text)
		}
	})
}

// TestSharedLabels: those that were asked for stay.
func TestSharedLabels(t *testing.T) {
	run := &results.Run{Labels: map[string]string{"class": "gp3", "node": "db7"}}
	if diff := cmp.Diff(map[string]string{"class": "gp3"}, run.Shared("class", "zone").Labels); diff != "" {
		t.Error(diff)
	}
	if run.Labels["node"] == "" {
		t.Error("the run itself was changed")
	}
}
