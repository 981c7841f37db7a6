package main

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestBrokenReferencesAreReported(t *testing.T) {
	for _, test := range []struct{ name, markdown, want string }{
		{"valid links", "# Top\n[a](#top) [b](../README.md#1-edit-nodeyaml) [c](../README.md#ready-1) [d](../internal/storage/log)", ""},
		{"valid code", "`internal/storage/log/` `make test SEED=1`", ""},
		{"external link", "[a](https://example.com/missing)", ""},
		{"link in code", "`[a](missing.md)`", ""},
		{"missing file", "| a |\n|---|\n| [a](missing.md) |", "no such file"},
		{"missing image", "![a](missing.png)", "no such file"},
		{"reference link", "[a]\n\n[a]: missing.md", "no such file"},
		{"outside the repository", "[a](../../README.md)", "no such file"},
		{"missing anchor", "[a](../README.md#ready-2)", "no such heading"},
		{"comment as anchor", "```sh\n# comment\n```\n[a](#comment)", "no such heading"},
		{"missing path", "`internal/storage/log/missing.go`", "no such file"},
		{"missing target", "```sh\nmake test missing\n```", "make missing: no such target"},
	} {
		t.Run(test.name, func(t *testing.T) {
			docs, err := loadManual(fstest.MapFS{
				"Makefile":                    {Data: []byte("test: build\n")},
				"README.md":                   {Data: []byte("# 1. Edit `node.yaml`\n## Ready\n## Ready\n")},
				"docs/page.md":                {Data: []byte(test.markdown)},
				"internal/storage/log/log.go": {},
			}, []string{"README.md", "docs/page.md"})
			if err != nil {
				t.Fatal(err)
			}
			err = docs.checkReferences()
			if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
				t.Errorf("got error %v, want %q", err, test.want)
			}
		})
	}
}
