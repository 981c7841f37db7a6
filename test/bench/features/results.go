package features

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/testkit/program"
)

// A feature names a row of the table, and what its times are compared with.
type feature struct{ name, reference string }

// A result is a feature's figure and that of its reference, for one input.
type result struct {
	feature
	input, figures string
}

type results []result

func (r *results) addTimes(f feature, input string, took, reference time.Duration) {
	r.add(f, input, fmt.Sprintf("%.2f s (%.2f s)", took.Seconds(), reference.Seconds()))
}

func (r *results) add(f feature, input, figures string) {
	program.Logf("%s, %s: %s", f.name, input, figures)
	*r = append(*r, result{f, input, figures})
}

// table has a row for each feature, in the order of their first results.
func (r *results) table() *benchmark.Table {
	table := &benchmark.Table{Columns: []string{"Feature (reference)", "Inputs", "Small", "Large"}}
	var listed []feature
	for _, first := range *r {
		if slices.Contains(listed, first.feature) {
			continue
		}
		listed = append(listed, first.feature)
		var inputs, figures []string
		for _, other := range *r {
			if other.feature == first.feature {
				inputs, figures = append(inputs, other.input), append(figures, other.figures)
			}
		}
		table.Add(append([]string{fmt.Sprintf("%s (%s)", first.name, first.reference), strings.Join(inputs, "; ")}, figures...)...)
	}
	return table
}
