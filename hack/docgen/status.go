package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func writeConditions(out *markdown) error {
	constants, err := readConstants("api/v1alpha1/conditions*.go")
	if err != nil {
		return err
	}
	out.block("Every object has all the conditions of its kind, except `Compacted`, `TransactionOverdue`, `Full`, a Partition's `CaughtUp` and those of tiered storage. `True` is healthy, except that `Reassigning`, " +
		"`Progressing`, `SnapshotInstalling` and `Reconciling` report work in progress, and `Stalled`, `Full` and `TransactionOverdue` report an obstacle.")
	for _, kind := range []string{hwv1alpha1.KindPartition, hwv1alpha1.KindReplicaSet, hwv1alpha1.KindTopic, hwv1alpha1.KindUser, hwv1alpha1.KindMirror} {
		out.block("## " + kind)
		for _, condition := range hwv1alpha1.ConditionTypes(kind) {
			// Kinds share condition types, so the kind keeps the anchor unique and stable.
			out.block("### " + kind + " " + code(condition))
			out.block(cmp.Or(docOf(constants, kind, condition), docOf(constants, "Condition", condition)))
			out.table("Status", "Reason", "Meaning", "Remedy")
			for _, row := range hwv1alpha1.ConditionTable {
				if row.Kind == kind && row.Type == condition {
					meaning, remedy := splitRemedy(docOf(constants, "Reason", row.Reason))
					if meaning == "" {
						return fmt.Errorf("reason %s has no description; add a comment to its constant", row.Reason)
					}
					out.row(string(row.Status), code(row.Reason), meaning, remedy)
				}
			}
		}
	}
	return nil
}

var guidePath = regexp.MustCompile(`\bdocs/([a-z-]+)\.md(#[\w-]+)?`)

// splitRemedy divides a reason's comment at "Remedy:", and turns the paths of guides into links.
func splitRemedy(doc string) (meaning, remedy string) {
	meaning, remedy, _ = strings.Cut(guidePath.ReplaceAllString(doc, "[$1](../$1.md$2)"), " Remedy: ")
	return meaning, sentence(remedy)
}

var eventComment = regexp.MustCompile(`^\(([^,]+), ([^)]+)\):? (.+)$`)

func writeEvents(out *markdown) error {
	constants, err := readConstants("api/v1alpha1/events*.go")
	if err != nil {
		return err
	}
	out.block("The operator emits events on transitions and does not repeat them after a restart. " +
		"In a [mass change](../monitoring.md#mass-changes), it summarizes most Partition events on the ReplicaSet.")
	out.table("Reason", "Object", "Type", "Meaning")
	for _, c := range constants {
		if !strings.HasPrefix(c.name, "Event") {
			continue
		}
		m := eventComment.FindStringSubmatch(c.doc)
		if m == nil {
			return fmt.Errorf("cannot parse the comment of %s; write it as %q", c.name, c.name+" (Kind, Type): meaning")
		}
		out.row(code(c.value), strings.ReplaceAll(m[1], " and ", ", "), m[2], sentence(m[3]))
	}
	return nil
}

// constant is a string constant. Its doc omits the leading name.
type constant struct{ name, value, doc string }

func readConstants(pattern string) ([]constant, error) {
	files, err := filepath.Glob(pattern)
	if err != nil {
		return nil, err
	}
	var all []constant
	for _, file := range files {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
		if err != nil {
			return nil, err
		}
		for _, declaration := range parsed.Decls {
			group, ok := declaration.(*ast.GenDecl)
			if !ok || group.Tok != token.CONST {
				continue
			}
			for _, spec := range group.Specs {
				value := spec.(*ast.ValueSpec)
				literal, ok := value.Values[0].(*ast.BasicLit)
				if !ok || literal.Kind != token.STRING {
					continue
				}
				text, err := strconv.Unquote(literal.Value)
				if err != nil {
					return nil, err
				}
				if !group.Lparen.IsValid() { // the comment of a single constant belongs to its declaration
					value.Doc = group.Doc
				}
				name := value.Names[0].Name
				doc := strings.Join(strings.Fields(value.Doc.Text()), " ")
				all = append(all, constant{name, text, strings.TrimLeft(strings.TrimPrefix(doc, name), ": ")})
			}
		}
	}
	return all, nil
}

func docOf(constants []constant, prefix, value string) string {
	for _, c := range constants {
		if strings.HasPrefix(c.name, prefix) && c.value == value {
			return sentence(c.doc)
		}
	}
	return ""
}
