package importer

import (
	"fmt"
	"strings"

	"github.com/highwater-io/highwater/internal/cli/manifestfile"
)

// object is a decoded Kubernetes object.
type object struct {
	position string // file:line
	fields   map[string]any
}

// get returns the value at a path of field names, or nil.
func (o object) get(path ...string) any {
	var value any = o.fields
	for _, name := range path {
		fields, _ := value.(map[string]any)
		value = fields[name]
	}
	return value
}

// text returns the string at a path, or "".
func (o object) text(path ...string) string {
	s, _ := o.get(path...).(string)
	return s
}

// mapping returns the mapping at a path, or nil.
func (o object) mapping(path ...string) map[string]any {
	m, _ := o.get(path...).(map[string]any)
	return m
}

// checkMappings returns an error if one of the dotted paths has a value that is not a mapping.
func (o object) checkMappings(paths ...string) error {
	for _, path := range paths {
		if names := strings.Split(path, "."); o.get(names...) != nil && o.mapping(names...) == nil {
			return fmt.Errorf("%s is not a mapping", path)
		}
	}
	return nil
}

// checkStrings is checkMappings for strings.
func (o object) checkStrings(paths ...string) error {
	for _, path := range paths {
		value := o.get(strings.Split(path, ".")...)
		if _, isText := value.(string); value != nil && !isText {
			return fmt.Errorf("%s is not a string; put it in quotes", path)
		}
	}
	return nil
}

// String identifies the object in messages.
func (o object) String() string {
	if o.text("kind") == "" {
		return o.position
	}
	return fmt.Sprintf("%s (%s)", o.position, strings.TrimSpace(o.text("kind")+" "+o.text("metadata", "name")))
}

// decode returns the objects in a file, with lists flattened.
func decode(name string, text []byte, r *report) []object {
	documents, err := manifestfile.Decode(text)
	if err != nil {
		r.add(failure, name, "%v", err)
		return nil
	}
	var objects []object
	for _, d := range documents {
		objects = flatten(objects, fmt.Sprintf("%s:%d", name, d.Line), d.Value, r)
	}
	return objects
}

// flatten appends value, or the members of a sequence, a List or a typed list such as KafkaTopicList.
func flatten(objects []object, position string, value any, r *report) []object {
	switch value := value.(type) {
	case nil:
	case []any:
		for _, item := range value {
			objects = flatten(objects, position, item, r)
		}
	case map[string]any:
		o := object{position, value}
		itemKind, isList := strings.CutSuffix(o.text("kind"), "List")
		items, hasItems := value["items"].([]any)
		if !isList || !hasItems {
			return append(objects, o)
		}
		for _, item := range items {
			// The items of a typed list may omit their type.
			if fields, ok := item.(map[string]any); ok && itemKind != "" && fields["kind"] == nil {
				fields["apiVersion"], fields["kind"] = value["apiVersion"], itemKind
			}
		}
		return flatten(objects, position, items, r)
	default:
		r.add(note, position, "ignored: not a Kubernetes object")
	}
	return objects
}
