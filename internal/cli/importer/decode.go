package importer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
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

// document is a YAML document or a top-level JSON value.
type document struct {
	line  int
	value any
}

// decode returns the objects in a file, with lists flattened.
func decode(name string, data []byte, r *report) []object {
	data, err := toUTF8(data)
	if err != nil {
		r.add(failure, name, "%v", err)
		return nil
	}
	documents, ok := decodeJSON(data)
	if !ok {
		if documents, err = decodeYAML(data); err != nil {
			r.add(failure, name, "%s", explainSyntaxError(data, err))
			return nil
		}
	}
	var objects []object
	for _, d := range documents {
		objects = flatten(objects, fmt.Sprintf("%s:%d", name, d.line), d.value, r)
	}
	return objects
}

// toUTF8 converts UTF-16, which PowerShell writes, and removes byte order marks, including those of concatenated files.
func toUTF8(data []byte) ([]byte, error) {
	data, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil || !utf8.Valid(data) || bytes.IndexByte(data, 0) >= 0 {
		return nil, errors.New("not UTF-8 or UTF-16 text; save the file as UTF-8")
	}
	return bytes.ReplaceAll(data, []byte("\n\ufeff"), []byte("\n")), nil
}

// decodeJSON reads a sequence of JSON values, as jq prints it. Such a sequence is not valid YAML.
func decodeJSON(data []byte) (documents []document, ok bool) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	line, counted := 1, 0
	for {
		start := len(data) - len(bytes.TrimLeft(data[decoder.InputOffset():], " \t\r\n"))
		line, counted = line+bytes.Count(data[counted:start], []byte("\n")), start
		d := document{line: line}
		if err := decoder.Decode(&d.value); err != nil {
			return documents, errors.Is(err, io.EOF)
		}
		documents = append(documents, d)
	}
}

func decodeYAML(data []byte) ([]document, error) {
	var documents []document
	for decoder := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var node yaml.Node
		if err := decoder.Decode(&node); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		keepAsText(&node)
		d := document{line: node.Content[0].Line}
		if err := node.Decode(&d.value); err != nil {
			return nil, err
		}
		documents = append(documents, d)
	}
}

// keepAsText makes timestamps and mapping keys decode as strings, which they are in Kubernetes.
func keepAsText(node *yaml.Node) {
	for i, child := range node.Content {
		isKey := node.Kind == yaml.MappingNode && i%2 == 0 && child.Tag != "!!merge"
		if child.Kind == yaml.ScalarNode && (isKey || child.Tag == "!!timestamp") {
			child.Tag = "!!str"
		}
		keepAsText(child)
	}
}

var (
	templateAction = regexp.MustCompile(`\{\{|\{%`)
	tabIndent      = regexp.MustCompile(`(?m)^ *\t`)
)

func explainSyntaxError(data []byte, err error) string {
	message := strings.TrimPrefix(err.Error(), "yaml: ")
	if typeErr, ok := errors.AsType[*yaml.TypeError](err); ok {
		message = typeErr.Errors[0]
	}
	switch {
	case templateAction.Match(data):
		message += "; if this is a template, render it first, for example with helm template"
	case bytes.HasPrefix(data, []byte("```")):
		message += "; remove the Markdown fences"
	case bytes.ContainsRune(data, '\u00a0'):
		message += "; replace the non-breaking spaces with spaces"
	case strings.Contains(message, "already defined"):
		message += "; remove one of them, or separate the objects with ---"
	case tabIndent.Match(data):
		message += "; indent with spaces, not tabs"
	}
	return "invalid YAML: " + message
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
