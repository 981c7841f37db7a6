package omission

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	utiljson "k8s.io/apimachinery/pkg/util/json"
)

// tree is a spec as decoded JSON, in which an omitted field is absent. Trees share memory, and are never modified.
//
// A path such as listeners[tls].service.annotations[a.io/b] has the key of a map, or the name of a list's entry, in
// brackets. [*] stands for all entries of a list.
type tree map[string]any

type object = map[string]any

func treeOf(spec any) tree {
	text, _ := json.Marshal(spec) // API types always encode.
	return parseTree(string(text))
}

// parseTree returns nil for invalid text.
func parseTree(text string) (t tree) {
	if utiljson.Unmarshal([]byte(text), &t) != nil { // Unlike package json, it keeps large integers exact.
		return nil
	}
	return t
}

func (t tree) String() string {
	text, _ := json.Marshal(t) // It was decoded from JSON.
	return string(text)
}

// decode skips the values that do not fit T, which only an edited record has.
func decode[T any](t tree) (spec T) {
	_ = json.Unmarshal([]byte(t.String()), &spec)
	return spec
}

var stepPattern = regexp.MustCompile(`\[[^\]]*\]|[^.\[]+`)

func stepsOf(path string) []string {
	steps := stepPattern.FindAllString(path, -1)
	for i, step := range steps {
		steps[i] = strings.Trim(step, "[]")
	}
	return steps
}

// treeWith returns a tree with one value. path must not lead through a list.
func treeWith(path string, value any) tree {
	for _, step := range slices.Backward(stepsOf(path)) {
		value = object{step: value}
	}
	return value.(object)
}

// get returns nil if the path has no value.
func (t tree) get(path string) any {
	var value any = object(t)
	for _, step := range stepsOf(path) {
		value = child(value, step)
	}
	return value
}

func child(parent any, step string) any {
	if list, isList := parent.([]any); isList {
		if i := slices.Index(entriesOf(list), step); i >= 0 {
			return list[i]
		}
	}
	fields, _ := parent.(object)
	return fields[step]
}

// entriesOf returns the names in a list, or the sorted keys of a map.
func entriesOf(collection any) (names []string) {
	if fields, isMap := collection.(object); isMap {
		return slices.Sorted(maps.Keys(fields))
	}
	list, _ := collection.([]any)
	for _, entry := range list {
		names = append(names, fmt.Sprint(child(entry, identifier(entry))))
	}
	return names
}

// identifier returns the field that names an entry of a list.
func identifier(entry any) string {
	if child(entry, "id") != nil {
		return "id"
	}
	return "name"
}

// fill returns t with the values that from has at a path and t lacks, and reports whether there are any.
func (t tree) fill(path string, from tree) (_ tree, lacked bool) {
	filled, lacked := fill(object(t), object(from), stepsOf(path))
	return filled.(object), lacked
}

func fill(to, from any, steps []string) (_ any, lacked bool) {
	switch {
	case from == nil || len(steps) == 0 && to != nil:
		return to, false
	case len(steps) == 0:
		return from, true
	}
	if entries, isList := from.([]any); isList {
		list, _ := to.([]any)
		return fillList(slices.Clone(list), entries, steps)
	}
	value, lacked := fill(child(to, steps[0]), child(from, steps[0]), steps[1:])
	if !lacked {
		return to, false
	}
	fields, _ := to.(object)
	filled := object{}
	maps.Copy(filled, fields)
	filled[steps[0]] = value
	return filled, true
}

// fillList adds the entries that list lacks, if they get a value. It modifies list.
func fillList(list, from []any, steps []string) (_ any, lacked bool) {
	existing := entriesOf(list)
	for i, name := range entriesOf(from) {
		if steps[0] != name && steps[0] != "*" {
			continue
		}
		at, id := slices.Index(existing, name), identifier(from[i])
		var entry any = object{id: child(from[i], id)}
		if at >= 0 {
			entry = list[at]
		}
		entry, filled := fill(entry, from[i], steps[1:])
		if filled && at >= 0 {
			list[at] = entry
		} else if filled {
			list = append(list, entry)
		}
		lacked = lacked || filled
	}
	return list, lacked
}

func isEmpty(value any) bool {
	list, isList := value.([]any)
	return value == nil || isList && len(list) == 0
}

// shortText returns a value for a message, or "" for a section or a long list.
func shortText(value any) string {
	const maxListText = 64
	text := fmt.Sprint(value)
	if _, isList := value.([]any); value == nil || strings.Contains(text, "map[") || isList && len(text) > maxListText {
		return ""
	}
	return text
}
