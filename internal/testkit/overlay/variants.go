package overlay

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// Variants are named sets of edits that share one build. Each edited function starts with a branch to its edited body,
// which is taken only if Command has selected that variant. The edits must therefore be inside function bodies.
type Variants map[string][]Edit

const variantEnv = "HIGHWATER_OVERLAY_VARIANT"

// Command runs one variant of a program from Variants.Build.
func Command(program, variant string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), variantEnv+"="+variant)
	return cmd
}

// Build compiles the main package pkg with all variants into dir and returns the path of the program.
func (v Variants) Build(dir, pkg string) (string, error) {
	list, err := v.Write(dir)
	if err != nil {
		return "", err
	}
	return build(dir, pkg, list)
}

// Write stores the merged files in dir and returns the value for the go command's -overlay flag.
func (v Variants) Write(dir string) (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	byFile := map[string]map[string]string{}
	for name, edits := range v {
		sources, err := apply(root, edits)
		if err != nil {
			return "", fmt.Errorf("%s: %w", name, err)
		}
		for path, source := range sources {
			if byFile[path] == nil {
				byFile[path] = map[string]string{}
			}
			byFile[path][name] = source
		}
	}
	merged := map[string]string{}
	for i, path := range slices.Sorted(maps.Keys(byFile)) { // a fixed order keeps the build cache valid
		merged[path], err = merge(path, fmt.Sprint("overlayVariant", i), byFile[path])
		if err != nil {
			return "", fmt.Errorf("%s: %w", path, err)
		}
	}
	return store(dir, merged)
}

// merge adds the variants' sources to the file at path. selected names a new variable for the selected variant.
func merge(path, selected string, variants map[string]string) (string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	original, err := split(string(text))
	if err != nil {
		return "", err
	}
	parts := slices.Clone(original.around)
	for _, name := range slices.Sorted(maps.Keys(variants)) {
		edited, err := split(variants[name])
		if err != nil {
			return "", fmt.Errorf("%s: %w", name, err)
		}
		if !slices.Equal(edited.around, original.around) {
			return "", fmt.Errorf("%s changes text outside a function body; edit the code that uses it instead", name)
		}
		for i, body := range edited.bodies {
			if body != original.bodies[i] {
				parts[i] += fmt.Sprintf("if %s == %q { %s };", selected, name, edited.call(i))
			}
		}
	}
	for i, body := range original.bodies {
		parts[i] += body
	}
	all := strings.Join(parts, "")
	return fmt.Sprintf("%s; import overlayos \"os\"%s\nvar %s = overlayos.Getenv(%q)\n",
		all[:original.packageEnd], all[original.packageEnd:], selected, variantEnv), nil
}

// splitFile is a source file cut inside the braces of its functions: around[0], bodies[0], around[1], and so on.
type splitFile struct {
	text           string
	packageEnd     int
	around, bodies []string
	types          []*ast.FuncType // of the bodies
}

// offset converts a position in the only file of a token.FileSet.
func offset(p token.Pos) int { return int(p) - 1 }

func split(text string) (*splitFile, error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	f := &splitFile{text: text, packageEnd: offset(file.Name.End())}
	end := 0
	for _, decl := range file.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok && fn.Body != nil {
			start := offset(fn.Body.Lbrace) + 1
			f.around = append(f.around, text[end:start])
			end = offset(fn.Body.Rbrace)
			f.bodies = append(f.bodies, text[start:end])
			f.types = append(f.types, fn.Type)
		}
	}
	f.around = append(f.around, text[end:])
	return f, nil
}

func (f *splitFile) source(n ast.Node) string { return f.text[offset(n.Pos()):offset(n.End())] }

// call returns statements that run body i and return its results. The body becomes a function literal, because in a
// plain block its labels would clash and := would shadow parameters and named results.
func (f *splitFile) call(i int) string {
	var params, args []string
	for _, field := range f.types[i].Params.List {
		for _, name := range field.Names {
			if name.Name != "_" {
				typ := f.source(field.Type)
				if element, variadic := strings.CutPrefix(typ, "..."); variadic {
					typ = "[]" + element
				}
				params = append(params, name.Name+" "+typ)
				args = append(args, name.Name)
			}
		}
	}
	head := "func(" + strings.Join(params, ", ") + ") "
	tail := " {" + f.bodies[i] + "}(" + strings.Join(args, ", ") + ")"
	if results := f.types[i].Results; results != nil {
		return "return " + head + f.source(results) + tail
	}
	return head + tail + "; return"
}
