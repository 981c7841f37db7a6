package kafkaspec

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// document is one resource, and a record of which of its fields have been dealt with.
type document struct {
	subject  string
	findings *[]Finding
	// handled has the paths that were converted or reported, and entered those with such a path below them.
	handled, entered map[string]bool
	// overridden has the paths that a node pool replaces, and inherited those that one uses.
	overridden, inherited map[string]bool
}

// field is a value in a document. It is nil if the field or one of its parents is absent.
type field struct {
	doc     *document
	parents []string
	path    string
	value   any
}

func newDocument(r Resource, findings *[]Finding) field {
	doc := &document{r.Subject, findings, map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string]bool{}}
	return field{doc: doc, path: "spec", value: r.Spec}
}

func (f field) child(suffix string, value any) field {
	return field{f.doc, append(slices.Clip(f.parents), f.path), f.path + suffix, value}
}

func (f field) at(names ...string) field {
	for _, name := range names {
		fields, _ := f.value.(map[string]any)
		f = f.child("."+name, fields[name])
	}
	return f
}

// names returns the keys of a mapping in order.
func (f field) names() []string {
	fields, _ := f.value.(map[string]any)
	return slices.Sorted(maps.Keys(fields))
}

func (f field) items() (items []field) {
	list, _ := f.value.([]any)
	for i, value := range list {
		items = append(items, f.child(fmt.Sprintf("[%d]", i), value))
	}
	return items
}

func (f field) isSet() bool { return f.value != nil }

func (f field) isHandled() bool { return f.doc.handled[f.path] }

// or returns the first of 2 fields that is set.
func (f field) or(inherited field) field {
	if f.isSet() {
		return f
	}
	return inherited
}

// skip marks the field and everything below it as dealt with.
func (f field) skip() {
	f.doc.handled[f.path] = true
	for _, parent := range f.parents {
		f.doc.entered[parent] = true
	}
}

// note and warn add a finding that starts with the field's path.
func (f field) note(format string, args ...any) { f.report(false, "%s "+format, f.prepend(args)...) }
func (f field) warn(format string, args ...any) { f.report(true, "%s "+format, f.prepend(args)...) }

func (f field) prepend(args []any) []any { return append([]any{f.path}, args...) }

func (f field) report(warning bool, format string, args ...any) {
	finding := Finding{Subject: f.doc.subject, Warning: warning, Message: fmt.Sprintf(format, args...)}
	if !slices.Contains(*f.doc.findings, finding) { // Several node pools can inherit the field.
		*f.doc.findings = append(*f.doc.findings, finding)
	}
}

// drop reports a field that is set as lost.
func (f field) drop(warning bool, format string, args ...any) {
	if f.isSet() {
		f.skip()
		f.report(warning, "dropped %s: "+format, f.prepend(args)...)
	}
}

// parse converts a field, which gives the zero value if it is absent. T must have all of its members.
func parse[T any](f field) (value T, err error) {
	if !f.isSet() {
		return value, nil
	}
	f.skip()
	text, err := json.Marshal(f.value)
	if err == nil {
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.DisallowUnknownFields()
		err = decoder.Decode(&value)
	}
	if err != nil {
		return *new(T), fmt.Errorf("%s cannot be converted (%.200s)", f.path, strings.TrimPrefix(err.Error(), "json: "))
	}
	return value, nil
}

// take is parse for a field that can be dropped with a warning.
func take[T any](f field) T {
	value, err := parse[T](f)
	if err != nil {
		f.report(true, "dropped a field, because %v", err)
	}
	return value
}

// dropRest reports the outermost fields that nothing has dealt with.
func (f field) dropRest() {
	switch {
	case f.isHandled() || !f.isSet():
	case f.doc.overridden[f.path] && !f.doc.inherited[f.path]:
	case !f.doc.entered[f.path] && explain(f.path) != nil:
		e := explain(f.path)
		if e.warning || !f.warnOfExceptions() {
			f.drop(e.warning, "%s", e.reason)
		}
	case len(f.names()) > 0 && (f.doc.entered[f.path] || isContainer(f.path)):
		for _, name := range f.names() {
			f.at(name).dropRest()
		}
	case f.doc.entered[f.path]:
		for _, item := range f.items() {
			item.dropRest()
		}
	case fmt.Sprint(f.value) != "map[]" && fmt.Sprint(f.value) != "[]":
		f.drop(true, "a ReplicaSet has no equivalent")
	}
}
