package report_test

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"storebench/internal/report/checkreport"
	"storebench/internal/report/savedreport"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

var schemaFile = filepath.Join("..", "..", "docs", "run.schema.json")

// TestJSON checks that the json format of every fixture matches the published schema and reads back
// as the same run. The empty run has no workload, which the schema requires.
func TestJSON(t *testing.T) {
	t.Parallel()
	schema := compileSchema(t)
	for _, fixture := range fixtures {
		want := fixture.make(t)
		valid := fixture.name != "empty"
		data := []byte(output(t, savedreport.Of(want), "json"))
		if err := schema.Validate(decodeJSON(t, data)); (err == nil) != valid {
			t.Errorf("%s: %v", fixture.name, err)
		}
		if !valid {
			continue
		}
		got, err := results.Read("run.json", bytes.NewReader(data))
		if err != nil {
			t.Fatalf("%s: %v", fixture.name, err)
		}
		got.Recording().Saved = nil
		want.Schema = results.Schema
		want.Tool = want.Recording().Tool
		if want.Bench == nil {
			want.Verdict = &fixture.want
			want.Recording().RecordedVerdict = &fixture.want
		}
		want.Rules = evaluate.Rules
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", fixture.name, diff)
		}
	}
}

// Recorded files have the fields that only real probes set.
func TestRecordedFilesMatchSchema(t *testing.T) {
	t.Parallel()
	schema := compileSchema(t)
	for _, name := range []string{"check", "catchup", "election", "rehearsal"} {
		data, err := sharedFile(t, "../../docs/samples/"+name+".json.zst").Encode()
		if err != nil {
			t.Fatal(err)
		}
		if err := schema.Validate(decodeJSON(t, data)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSchemaRejects(t *testing.T) {
	schema := compileSchema(t)
	data := []byte(output(t, checkreport.Of(complete(passRun(t)).Whole()), "json"))
	for name, change := range map[string][2]string{
		"wrong schema version":       {`"schema": 5`, `"schema": 1`},
		"threshold without a level":  {`"fail": `, `"source": `},
		"unknown status":             {`"verdict": "pass"`, `"verdict": "good"`},
		"number as string":           {`"round_seconds": 1`, `"round_seconds": "1"`},
		"missing start time":         {`"started": `, `"begun": `},
		"unknown distribution field": {`"min_nanoseconds": `, `"min_milliseconds": `},
		"negative duration":          {`"round_seconds": 1`, `"round_seconds": -1`},
	} {
		broken := bytes.Replace(data, []byte(change[0]), []byte(change[1]), 1)
		if bytes.Equal(broken, data) {
			t.Errorf("%s: %q is not in the document", name, change[0])
		} else if schema.Validate(decodeJSON(t, broken)) == nil {
			t.Errorf("%s: schema accepted the document", name)
		}
	}
}

// compileSchema compiles the published schema so that it rejects unknown fields, such as a renamed one.
func compileSchema(t *testing.T) *jsonschema.Schema {
	t.Helper()
	data, err := os.ReadFile(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	document := decodeJSON(t, data)
	rejectUnknown(document)
	compiler := jsonschema.NewCompiler()
	compiler.AssertFormat()
	if err := compiler.AddResource(schemaFile, document); err != nil {
		t.Fatal(err)
	}
	schema, err := compiler.Compile(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

// rejectUnknown makes every object of a schema reject properties that it does not list.
func rejectUnknown(schema any) {
	switch schema := schema.(type) {
	case map[string]any:
		for _, part := range schema {
			rejectUnknown(part)
		}
		if schema["type"] == "object" {
			schema["unevaluatedProperties"] = false
		}
	case []any:
		for _, part := range schema {
			rejectUnknown(part)
		}
	}
}

func decodeJSON(t *testing.T, data []byte) any {
	t.Helper()
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	return document
}

// TestSchemaIsComplete checks that the schema and the Go types have the same fields, and agree on which
// are required.
func TestSchemaIsComplete(t *testing.T) {
	data, err := os.ReadFile(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	var root schemaNode
	if err := json.Unmarshal(data, &root); err != nil {
		t.Fatal(err)
	}
	walker := schemaWalker{defs: root.Defs}
	walker.compare("file", reflect.TypeFor[results.StoredFile](), root)
	for _, difference := range walker.differences {
		t.Error(difference)
	}
	if walker.structs < 20 {
		t.Errorf("only %d types were compared", walker.structs)
	}
}

// schemaNode is the subset of JSON Schema that schemaWalker reads.
type schemaNode struct {
	Ref        string                 `json:"$ref"`
	Defs       map[string]*schemaNode `json:"$defs"`
	Required   []string               `json:"required"`
	Properties map[string]*schemaNode `json:"properties"`
	Items      *schemaNode            `json:"items"`
}

// schemaWalker collects the differences between Go types and their JSON Schema.
type schemaWalker struct {
	defs        map[string]*schemaNode
	structs     int
	enclosing   []reflect.Type // the structs that are being compared
	differences []string
}

var (
	textMarshaler = reflect.TypeFor[encoding.TextMarshaler]()
	jsonMarshaler = reflect.TypeFor[json.Marshaler]()
)

// compare walks a type and its schema in parallel. It stops at types with their own marshaler.
func (w *schemaWalker) compare(path string, t reflect.Type, n schemaNode) {
	for n.Ref != "" { // a definition may extend another
		name := strings.TrimPrefix(n.Ref, "#/$defs/")
		if w.defs[name] == nil {
			w.differences = append(w.differences, fmt.Sprintf("%s: %s is not defined", path, n.Ref))
			return
		}
		own := n
		n = *w.defs[name]
		n.Required = slices.Concat(n.Required, own.Required)
		n.Properties = maps.Collect(maps.All(n.Properties))
		maps.Copy(n.Properties, own.Properties)
	}
	if ptr := reflect.PointerTo(t); ptr.Implements(textMarshaler) || ptr.Implements(jsonMarshaler) {
		return
	}
	switch t.Kind() {
	case reflect.Pointer:
		w.compare(path, t.Elem(), n)
	case reflect.Slice:
		if n.Items == nil {
			w.differences = append(w.differences, path+": the schema has no items")
			return
		}
		w.compare(path+"[]", t.Elem(), *n.Items)
	case reflect.Struct:
		w.compareStruct(path, t, n)
	}
}

func (w *schemaWalker) compareStruct(path string, t reflect.Type, n schemaNode) {
	if slices.Contains(w.enclosing, t) { // a workload contains that of its cluster
		return
	}
	w.enclosing = append(w.enclosing, t)
	defer func() { w.enclosing = w.enclosing[:len(w.enclosing)-1] }()
	w.structs++
	fields := map[string]reflect.Type{}
	var required []string
	for _, field := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "-" || field.Anonymous || !field.IsExported() {
			continue
		}
		fields[name] = field.Type
		if !strings.Contains(options, "omit") {
			required = append(required, name)
		}
	}
	slices.Sort(required)
	if diff := cmp.Diff(slices.Sorted(maps.Keys(fields)), slices.Sorted(maps.Keys(n.Properties))); diff != "" {
		w.differences = append(w.differences, fmt.Sprintf("%s: fields (-type +schema):\n%s", path, diff))
		return
	}
	if diff := cmp.Diff(required, slices.Sorted(slices.Values(n.Required))); diff != "" {
		w.differences = append(w.differences, fmt.Sprintf("%s: required fields (-type +schema):\n%s", path, diff))
	}
	for name, field := range fields {
		w.compare(path+"."+name, field, *n.Properties[name])
	}
}
