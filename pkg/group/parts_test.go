package group_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// groupBoundaries separates the parts of pkg/group, which stay in one package because they use its exported types.
// Each rule lists identifiers, and either the only files that may use them or the files that must not.
var groupBoundaries = []struct{ names, only, never string }{
	{names: "Shard", only: "shard.*"},
	{names: "groupTable|loader", only: "shard.*|table|load"},
	{names: "classicGroup|classicMember|newClassicGroup", only: "classic.*|migrate|table|shard_describe"},
	{names: "consumerGroup|consumerMember|newConsumerGroup", only: "consumer.*|migrate|protocol|share|shard_describe"},
	{names: "shareGroup|shareMember|newShareGroup", only: "share.*|shard_share.*"},
	{names: "timers", only: "shard|env|timers"},
	{names: "account", only: "shard|table|group|limits|memory|owner"},
	{names: "offsets|offsetsWritten|journal|Available|Charge", never: "classic.*|consumer.*|migrate|roster"},
	{names: "group|env|protocol|journal", never: "offsets|offsets_fetch|offsets_pending|transactions"},
}

func TestGroupCoordinatorPartsKeepTheirBoundaries(t *testing.T) {
	users := groupFilesByIdentifier(t)
	for _, rule := range groupBoundaries {
		listed := regexp.MustCompile(`^(` + rule.only + rule.never + `)\.go$`)
		for name := range strings.SplitSeq(rule.names, "|") {
			if len(users[name]) == 0 {
				t.Errorf("pkg/group does not use %s: update groupBoundaries", name)
			}
			for file := range users[name] {
				if listed.MatchString(file) != (rule.only != "") {
					t.Errorf("pkg/group/%s must not use %s; see Parts in pkg/group/doc.go", file, name)
				}
			}
		}
	}
}

func groupFilesByIdentifier(t *testing.T) map[string]map[string]bool {
	t.Helper()
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	users := map[string]map[string]bool{}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if id, ok := node.(*ast.Ident); ok && id != file.Name {
				if users[id.Name] == nil {
					users[id.Name] = map[string]bool{}
				}
				users[id.Name][filepath.Base(path)] = true
			}
		}
	}
	return users
}
