package log_test

import (
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// logPart is a group of files of the package. The parts share a package because they declare its exported types.
type logPart struct {
	name  string
	files string // patterns, without ".go"
	// shared is set if later parts may assign to the fields of its types.
	shared bool
}

// logParts are in order: a part may use only itself and those before it. See doc.go.
var logParts = []logPart{
	{name: "formats", files: "checkpoint datadir epochfile errors names placeholder"},
	{name: "store", shared: true, files: "badrange batchtimes check files headers index indexcheck lookup " +
		"recordtimes segment abortchecksums closed config deletions offsetmark readcheck settings store tail timestamp* view"},
	{name: "reader", files: "read reader readverify"},
	{name: "compactor", files: "clean* compactor offsetmap swap tombstones"},
	{name: "gapRules", files: "gaps"},
	{name: "replayer", files: "producerhistory producerreplay"},
	{name: "corruption", files: "corruption examine quarantine scrub truncatecheck"},
	{name: "recovery", files: "epochcheck misread recover* trust"},
	{name: "sealQueue", files: "seal"},
	{name: "flusher", files: "flush journal"},
	{name: "maintainer", files: "footprint maintenance"},
	{name: "leaderEpochs", files: "epochs"},
	{name: "roller", files: "roll"},
	{name: "retention", files: "age retention"},
	{name: "abortFinder", files: "readcommitted visibleend"},
	{name: "appender", files: "append"},
	{name: "Log", files: "*"},
}

// logSource is the package without its tests.
type logSource struct {
	fset  *token.FileSet
	files []*ast.File
	pkg   *types.Package
	info  types.Info
}

func loadLog(t *testing.T) *logSource {
	t.Helper()
	dir, err := build.ImportDir(".", 0)
	if err != nil {
		t.Fatal(err)
	}
	s := &logSource{fset: token.NewFileSet(), info: types.Info{Uses: map[*ast.Ident]types.Object{}}}
	for _, name := range dir.GoFiles {
		file, err := parser.ParseFile(s.fset, filepath.Join(dir.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		s.files = append(s.files, file)
	}
	args := append([]string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, dir.Imports...)
	out, err := exec.Command("go", args...).Output()
	if err != nil {
		t.Fatalf("go list -export: %v", err)
	}
	exports := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[path] = file
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	config := types.Config{Importer: importer.ForCompiler(s.fset, "gc", open)}
	if s.pkg, err = config.Check("log", s.fset, s.files, &s.info); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *logSource) fileAt(pos token.Pos) string { return filepath.Base(s.fset.File(pos).Name()) }

// partAt returns an index of logParts.
func (s *logSource) partAt(pos token.Pos) int {
	return slices.IndexFunc(logParts, func(p logPart) bool {
		return slices.ContainsFunc(strings.Fields(p.files), func(pattern string) bool {
			matched, _ := filepath.Match(pattern+".go", s.fileAt(pos))
			return matched
		})
	})
}

// assignedFields returns the names of the fields that statements assign to.
func (s *logSource) assignedFields() map[*ast.Ident]bool {
	assigned := map[*ast.Ident]bool{}
	for _, file := range s.files {
		for node := range ast.Preorder(file) {
			var targets []ast.Expr
			switch statement := node.(type) {
			case *ast.AssignStmt:
				targets = statement.Lhs
			case *ast.IncDecStmt:
				targets = []ast.Expr{statement.X}
			}
			for _, target := range targets {
				if field, ok := target.(*ast.SelectorExpr); ok {
					assigned[field.Sel] = true
				}
			}
		}
	}
	return assigned
}

func TestLogPartsPointOneWayAndOwnTheirFields(t *testing.T) {
	s := loadLog(t)
	assigned := s.assignedFields()
	for name, object := range s.info.Uses {
		if object.Pkg() != s.pkg {
			continue
		}
		user, owner := s.partAt(name.Pos()), s.partAt(object.Pos())
		at, part := s.fset.Position(name.Pos()), logParts[owner]
		switch {
		case user == owner:
		case user < owner:
			t.Errorf("%s: the part %s must not use %s of the later part %s", at, logParts[user].name, name, part.name)
		case assigned[name] && !part.shared:
			t.Errorf("%s: only the part %s may assign to %s; call a method of it", at, part.name, name)
		case part.name == "recovery" && s.fileAt(name.Pos()) != "open.go":
			t.Errorf("%s: %s belongs to recovery, which only Open may use", at, name)
		}
	}
}
