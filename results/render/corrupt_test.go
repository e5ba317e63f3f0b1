package render

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"

	"storebench/results"
)

// TestCorruptFields removes each field of a result file in turn, and gives each number an absurd
// value. The file is then rejected or rendered, without a panic.
func TestCorruptFields(t *testing.T) {
	for name, run := range map[string]*results.Run{"check": failRun(t), "plan": planRun(t), "bench": matrixRun(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var tree any
			if err := json.Unmarshal(marshal(t, run), &tree); err != nil {
				t.Fatal(err)
			}
			rendered := 0
			for path, isNumber := range fieldPaths(tree, "") {
				values := []any{nil}
				if isNumber {
					values = append(values, -1, int64(9e15))
				}
				for _, value := range values {
					corrupt, err := results.Read(name, bytes.NewReader(marshal(t, replaceField(tree, "", path, value))))
					if err != nil {
						continue
					}
					rendered++
					if err := renderCatchingPanic(corrupt); err != nil {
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

// A measurement may lack its rounds while the others of its step have theirs.
func TestMeasurementWithoutRounds(t *testing.T) {
	run := workloadRun(t)
	for _, step := range run.Steps {
		for i, m := range step.Measurements {
			step.Measurements[i].Rounds = nil
			if err := renderCatchingPanic(run); err != nil {
				t.Errorf("%s of %s: %v", m.Metric, step.Name, err)
			}
			step.Measurements[i] = m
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

// fieldPaths returns the paths in decoded JSON, such as /steps/*/name, and whether each is a number.
func fieldPaths(v any, path string) map[string]bool {
	_, isNumber := v.(float64)
	paths := map[string]bool{path: isNumber}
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

// renderCatchingPanic evaluates and renders run. It returns an error only for a panic.
func renderCatchingPanic(run *results.Run) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	r := NewReport(run)
	r.Detail, r.Histogram = Full, true
	for _, name := range []string{"text", "html", "summary"} {
		_ = formats[name].Render(io.Discard, r)
	}
	return nil
}
