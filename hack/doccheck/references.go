package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"strings"
)

// manual is a set of pages and the repository that they refer to.
type manual struct {
	repo     fs.FS
	makefile string
	pages    []*page
}

func loadManual(repo fs.FS, paths []string) (*manual, error) {
	makefile, err := fs.ReadFile(repo, "Makefile")
	if err != nil {
		return nil, fmt.Errorf("%w; run this from the repository root", err)
	}
	m := &manual{repo: repo, makefile: "\n" + string(makefile)}
	for _, name := range paths {
		source, err := fs.ReadFile(repo, name)
		if err != nil {
			return nil, err
		}
		m.pages = append(m.pages, parsePage(name, source))
	}
	return m, nil
}

// page returns the page at a path, or an empty page.
func (m *manual) page(name string) *page {
	for _, p := range m.pages {
		if p.path == name {
			return p
		}
	}
	return &page{path: name}
}

func (m *manual) checkReferences() error {
	var errs []error
	for _, p := range m.pages {
		for _, link := range p.links {
			errs = append(errs, m.checkLink(p, link))
		}
		for _, span := range p.spans {
			errs = append(errs, m.checkCode(p, span))
		}
		for _, b := range p.blocks {
			for line := range strings.Lines(b.text) {
				errs = append(errs, m.checkCode(p, line))
			}
		}
	}
	return errors.Join(errs...)
}

// checkLink resolves a link within the repository. It does not follow external links.
func (m *manual) checkLink(from *page, link string) error {
	u, err := url.Parse(link)
	if err != nil {
		return fmt.Errorf("%s: %w", from.path, err)
	}
	if u.IsAbs() {
		return nil
	}
	target := from.path
	if u.Path != "" {
		target = path.Join(path.Dir(from.path), u.Path)
	}
	if _, err := fs.Stat(m.repo, target); err != nil {
		return fmt.Errorf("%s: link %s: no such file", from.path, link)
	}
	if u.Fragment != "" && !m.page(target).anchors[u.Fragment] {
		return fmt.Errorf("%s: link %s: no such heading", from.path, link)
	}
	return nil
}

var (
	sourcePath  = regexp.MustCompile(`^(api|charts|cmd|config|controllers|docs|examples|hack|internal|pkg|test)/[\w./-]+$`)
	makeCommand = regexp.MustCompile(`^make((?: [a-z][a-z0-9-]*)+)`)
)

// checkCode resolves code that is a repository path or a make command.
func (m *manual) checkCode(from *page, code string) error {
	if sourcePath.MatchString(code) {
		if _, err := fs.Stat(m.repo, path.Clean(code)); err != nil {
			return fmt.Errorf("%s: path %s: no such file", from.path, code)
		}
	}
	if match := makeCommand.FindStringSubmatch(code); match != nil {
		for target := range strings.FieldsSeq(match[1]) {
			family, _, _ := strings.Cut(target, "-")
			if !strings.Contains(m.makefile, "\n"+target+":") && !strings.Contains(m.makefile, "\n"+family+"-%:") {
				return fmt.Errorf("%s: make %s: no such target", from.path, target)
			}
		}
	}
	return nil
}
