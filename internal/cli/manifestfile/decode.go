package manifestfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Document is a YAML document or a top-level JSON value.
type Document struct {
	Line  int
	Value any
}

// Decode returns the documents in the result of Read. Its error names the likely cause.
func Decode(text []byte) ([]Document, error) {
	if documents, ok := decodeJSON(text); ok {
		return documents, nil
	}
	documents, err := decodeYAML(text)
	if err != nil {
		return nil, errors.New(explainSyntaxError(text, err))
	}
	return documents, nil
}

// decodeJSON reads a sequence of JSON values, as jq prints it. Such a sequence is not valid YAML.
func decodeJSON(data []byte) (documents []Document, ok bool) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	line, counted := 1, 0
	for {
		start := len(data) - len(bytes.TrimLeft(data[decoder.InputOffset():], " \t\r\n"))
		line, counted = line+bytes.Count(data[counted:start], []byte("\n")), start
		d := Document{Line: line}
		if err := decoder.Decode(&d.Value); err != nil {
			return documents, errors.Is(err, io.EOF)
		}
		documents = append(documents, d)
	}
}

func decodeYAML(data []byte) ([]Document, error) {
	var documents []Document
	for decoder := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var node yaml.Node
		if err := decoder.Decode(&node); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		keepAsText(&node)
		d := Document{Line: node.Content[0].Line}
		if err := node.Decode(&d.Value); err != nil {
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
