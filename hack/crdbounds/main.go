// Command crdbounds narrows generated CRDs to the values that Go can decode, and makes their conditions atomic. It edits
// the named files in place.
//
// The API server's date-time format admits more than RFC 3339, and older releases ignore the int32 format. Markers could
// not close these gaps in imported types such as metav1.Condition, and would be forgotten on new fields.
package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// additions has, for a format, the keywords that a schema gets unless it has them.
var additions = map[string][]string{
	"format: date-time": {`pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$`},
	"format: int32":     {"maximum: 2147483647", "minimum: -2147483648"},
}

func main() {
	for _, file := range os.Args[1:] {
		text, err := os.ReadFile(file) //nolint:gosec // the caller names the files
		if err == nil {
			err = os.WriteFile(file, []byte(atomicConditions(narrow(string(text)))), 0o644) //nolint:gosec // a source file
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "crdbounds:", err)
			os.Exit(1)
		}
	}
}

// narrow works on lines to keep controller-gen's formatting. That sorts keywords, so all additions follow format.
func narrow(crd string) string {
	var out strings.Builder
	lines := strings.SplitAfter(crd, "\n")
	for i, line := range lines {
		out.WriteString(line)
		indent := line[:len(line)-len(strings.TrimLeft(line, " "))]
		for _, addition := range additions[strings.TrimSpace(line)] {
			keyword, _, _ := strings.Cut(addition, " ")
			end := i + slices.IndexFunc(lines[i:], func(l string) bool { return !strings.HasPrefix(l, indent) })
			if !slices.ContainsFunc(lines[i:end], func(l string) bool { return strings.HasPrefix(l, indent+keyword) }) {
				out.WriteString(indent + addition + "\n")
			}
		}
	}
	return out.String()
}
