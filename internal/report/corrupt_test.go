package report_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"storebench/internal/report"
	"storebench/internal/report/comparereport"
	"storebench/internal/report/savedreport"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/results/system"
	"storebench/internal/testutil/cases"
)

// TestCorruptFields removes each field of a result file in turn, empties it, and gives each number absurd
// values. The file is then rejected or rendered, without a panic.
func TestCorruptFields(t *testing.T) {
	t.Parallel()
	names := []string{"fail", "groups", "cluster", "running-cluster", "catchup", "baseline", "soak", "plan", "bench"}
	for _, fixture := range fixtures {
		if !slices.Contains(names, fixture.name) {
			continue
		}
		t.Run(fixture.name, func(t *testing.T) {
			t.Parallel()
			var tree any
			unmarshal(t, output(t, savedreport.Of(fixture.make(t)), "json"), &tree)
			formats := []string{"text", "summary"}
			if slices.Contains([]string{"fail", "soak", "bench"}, fixture.name) { // all pages would take too long
				formats = append(formats, "html", "junit")
			}
			rendered := 0
			values := fieldPaths(tree, "")
			for _, path := range cases.Sample(slices.Sorted(maps.Keys(values)), 20) {
				// The host, the tool and the volume are the same in all fixtures.
				if sharedField.MatchString(path) && fixture.name != "fail" {
					continue
				}
				for _, value := range corruptions(values[path]) {
					data := marshal(t, replaceField(tree, "", path, value))
					corrupt, err := results.Read(fixture.name, bytes.NewReader(data))
					if err != nil {
						continue
					}
					rendered++
					if err := renderCatchingPanic(corrupt, formats); err != nil {
						t.Errorf("%s = %v: %v", path, value, err)
					}
				}
			}
			if rendered == 0 {
				t.Error("every file was rejected")
			}
		})
	}
}

var sharedField = regexp.MustCompile(`/(host|tool|volume|peers|labels)/`)

// corruptions returns the values to try in place of a decoded JSON value.
func corruptions(v any) []any {
	switch v.(type) {
	case float64:
		return []any{nil, -1, int64(9e15)}
	case []any:
		return []any{nil, []any{}}
	}
	return []any{nil}
}

// The findings of a trial are described with the plan's check, which a damaged file need not match.
func TestTrialUnlikeCheck(t *testing.T) {
	for name, change := range map[string]func(*results.Run){
		"baseline": func(run *results.Run) { run.Gate = &results.Gate{Status: results.Fail} },
		"cluster":  func(run *results.Run) { *run = *runningClusterRun(t) },
		"thin pool": func(run *results.Run) {
			run.Volume.ThinPool = &system.ThinPoolInfo{}
			run.Incidents = []results.Incident{{Kind: results.Stalled}}
		},
	} {
		plan := planRun(t)
		change(&plan.Trials[1].Run)
		if err := renderCatchingPanic(results.File{Plan: plan}, report.PlanFormats); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A measurement may lack its result while the others of its round have theirs.
func TestMeasurementWithoutResult(t *testing.T) {
	for _, run := range []*results.Run{workloadRun(t), groupsRun(t), runningClusterRun(t), catchupRun(t)} {
		for _, r := range run.Rounds {
			for i, m := range r.Measurements {
				r.Measurements[i].Latency = nil
				r.Measurements[i].Value = nil
				if err := renderCatchingPanic(results.File{Check: run.Whole()}, []string{"text", "html", "summary"}); err != nil {
					t.Errorf("%s of %s: %v", m.Metric, r.Step, err)
				}
				r.Measurements[i] = m
			}
		}
	}
}

func marshal(t *testing.T, v any) []byte {
	t.Helper()
	data, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// fieldPaths returns the paths in decoded JSON, such as /steps/*/name, with a value of each.
func fieldPaths(v any, path string) map[string]any {
	paths := map[string]any{path: v}
	switch v := v.(type) {
	case map[string]any:
		for key, field := range v {
			maps.Copy(paths, fieldPaths(field, path+"/"+key))
		}
	case []any:
		for _, element := range v {
			maps.Copy(paths, fieldPaths(element, path+"/*"))
		}
	}
	return paths
}

// replaceField returns a copy of v, which is at path, with value at every occurrence of target.
func replaceField(v any, path, target string, value any) any {
	if path == target {
		return value
	}
	if !strings.HasPrefix(target, path) {
		return v
	}
	switch v := v.(type) {
	case map[string]any:
		object := map[string]any{}
		for key, field := range v {
			object[key] = replaceField(field, path+"/"+key, target, value)
		}
		return object
	case []any:
		var array []any
		for _, element := range v {
			array = append(array, replaceField(element, path+"/*", target, value))
		}
		return array
	}
	return v
}

// renderCatchingPanic evaluates and renders file. It returns an error only for a panic.
func renderCatchingPanic(file results.File, formats []string) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	r := savedreport.Of(file)
	for _, format := range formats {
		_ = r.Write(io.Discard, format, everything)
	}
	if file.Check != nil {
		other := *file.Check.Volumes[0]
		groups := []compare.Group{group("base", file.Check.Volumes[0]), group("new", &other)}
		if c, err := compare.New(groups, regressionGate); err == nil {
			_ = comparereport.Of(c).Write(io.Discard, "text", everything)
		}
	}
	return nil
}
