package main

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

// page holds the checkable parts of a Markdown file.
type page struct {
	path    string
	anchors map[string]bool
	links   []string
	spans   []string // inline code
	blocks  []block
}

// block is a fenced code block. Its section is the anchor of the preceding heading, and its chapter that of the
// preceding heading of level 1 or 2.
type block struct{ chapter, section, language, text string }

func parsePage(path string, source []byte) *page {
	p := &page{path: path, anchors: map[string]bool{}}
	chapter, section := "", ""
	root := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser().Parse(text.NewReader(source))
	walk(root, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.Heading:
			section = p.addAnchor(plainText(n, source))
			if n.Level <= 2 {
				chapter = section
			}
		case *ast.Link:
			p.links = append(p.links, string(n.Destination))
		case *ast.Image:
			p.links = append(p.links, string(n.Destination))
		case *ast.CodeSpan:
			p.spans = append(p.spans, plainText(n, source))
		case *ast.FencedCodeBlock:
			p.blocks = append(p.blocks, block{chapter, section, string(n.Language(source)), string(n.Lines().Value(source))})
		}
	})
	return p
}

var punctuation = regexp.MustCompile(`[^\pL\pN _-]`)

// addAnchor records and returns the anchor that GitHub gives a heading.
func (p *page) addAnchor(heading string) string {
	slug := strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
	anchor := slug
	for i := 1; p.anchors[anchor]; i++ {
		anchor = fmt.Sprintf("%s-%d", slug, i)
	}
	p.anchors[anchor] = true
	return anchor
}

func plainText(n ast.Node, source []byte) string {
	var out strings.Builder
	walk(n, func(n ast.Node) {
		if t, ok := n.(*ast.Text); ok {
			out.Write(t.Value(source))
		}
	})
	return out.String()
}

func walk(n ast.Node, visit func(ast.Node)) {
	visit(n)
	for child := n.FirstChild(); child != nil; child = child.NextSibling() {
		walk(child, visit)
	}
}
