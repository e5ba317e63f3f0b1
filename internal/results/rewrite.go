package results

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
)

// rewrite encodes a file whose run was read from another file. Another release may have written that one, so the
// fields that this release does not know are carried over.
func (f File) rewrite() ([]byte, error) {
	data := f.Recording().Saved
	original, err := decode(data)
	if err != nil {
		return nil, fmt.Errorf("rewrite result file: %w", err)
	}
	f.Rules = original.Rules
	if f.Verdict != nil {
		f.RecordedVerdict = f.Recording().VerdictBefore(*f.Verdict)
	}

	// A file that this release encodes to the same JSON has no unknown field, and needs none of the slow trees.
	reencoded, err := encode(original.stored())
	if err != nil {
		return nil, err
	}
	if equalButForSpace(reencoded, data) {
		return encode(f.stored())
	}

	saved, savedErr := jsonTree(json.RawMessage(data))
	known, knownErr := jsonTree(original.stored())
	rewritten, rewrittenErr := jsonTree(f.stored())
	if err := errors.Join(savedErr, knownErr, rewrittenErr); err != nil {
		return nil, fmt.Errorf("rewrite result file: %w", err)
	}
	if reflect.DeepEqual(saved, known) { // unlike a tree, f keeps the order of its fields
		return encode(f.stored())
	}
	copyUnknown(rewritten, saved, known)
	return encode(rewritten)
}

// equalButForSpace reports whether two JSON texts differ at most in their white space. A compressed file is saved
// without indentation.
func equalButForSpace(a, b []byte) bool {
	var compactA, compactB bytes.Buffer
	err := errors.Join(json.Compact(&compactA, a), json.Compact(&compactB, b))
	return err == nil && bytes.Equal(compactA.Bytes(), compactB.Bytes())
}

// jsonTree returns the JSON of a value as maps and slices. Numbers keep all their digits.
func jsonTree(value any) (tree any, _ error) {
	data, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	err = decoder.Decode(&tree)
	return tree, err
}

// copyUnknown adds to target each field that is in saved but not in known, at any depth. All three are results of
// jsonTree. The elements of two arrays are matched by their position.
func copyUnknown(target, saved, known any) {
	switch target := target.(type) {
	case map[string]any:
		savedFields, _ := saved.(map[string]any)
		knownFields, _ := known.(map[string]any)
		for key, value := range savedFields {
			if knownValue, isKnown := knownFields[key]; isKnown {
				copyUnknown(target[key], value, knownValue)
			} else if target[key] == nil {
				target[key] = value
			}
		}
	case []any:
		savedItems, _ := saved.([]any)
		knownItems, _ := known.([]any)
		for i := range min(len(target), len(savedItems), len(knownItems)) {
			copyUnknown(target[i], savedItems[i], knownItems[i])
		}
	}
}
