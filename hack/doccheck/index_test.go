package main

import (
	"maps"
	"slices"
	"testing"
	"testing/fstest"
)

func TestEveryPageMustBeInItsIndex(t *testing.T) {
	complete := map[string]string{
		"README.md":               "[docs](docs/README.md#start)",
		"CHANGELOG.md":            "",
		"docs/README.md":          "[a](adr/README.md) [r](reference.md)",
		"docs/adr/README.md":      "[1](0001.md)",
		"docs/adr/0001.md":        "",
		"docs/reference.md":       "[f](reference/flags.md) [new](new.md)",
		"docs/reference/flags.md": "",
	}
	for added, want := range map[string]string{
		"hack/README.md":        "",
		"docs/new.md":           "docs/new.md: not in the index; add a link to docs/README.md",
		"docs/adr/0002.md":      "docs/adr/0002.md: not in the index; add a link to docs/adr/README.md",
		"docs/new/README.md":    "docs/new/README.md: not in the index; add a link to docs/README.md",
		"docs/reference/new.md": "docs/reference/new.md: not in the index; add a link to docs/reference.md",
	} {
		repo := fstest.MapFS{"Makefile": {}, added: {}}
		for name, markdown := range complete {
			repo[name] = &fstest.MapFile{Data: []byte(markdown)}
		}
		docs, err := loadManual(repo, append(slices.Sorted(maps.Keys(complete)), added))
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if err := docs.checkIndexes(); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("with %s: got %q, want %q", added, got, want)
		}
	}
}
