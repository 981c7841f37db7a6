package plugin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
)

// reportBound limits the median time of a report at every size.
const reportBound = 2 * time.Second

// reports have a text that their output must contain.
var reports = []struct{ args, want string }{
	{"top", "User:" + admin}, {"top topic", "topic-"}, {"top user", "User:" + admin}, {"top group", group}, {"top broker", "BROKER"},
	{"clients", "idle-9"}, {"clients --closed --topic topic-0", "writer"}, {"access topic topic-0", admin}, {"groups", group},
}

// timeReports times the reports of clients, on many small topics.
func (r *run) timeReports(ctx context.Context, l *load) (*benchmark.Table, error) {
	table := &benchmark.Table{Columns: []string{"Command"}}
	for _, report := range reports {
		table.Add("`" + report.args + "`")
	}
	for _, s := range r.sizes {
		if err := l.growTo(ctx, s); err != nil {
			return nil, fmt.Errorf("grow to %s: %w", s, err)
		}
		table.Columns = append(table.Columns, s.String())
		for i, report := range reports {
			if err := l.touch(ctx); err != nil {
				return nil, err
			}
			took, err := r.medianTime(report.want, nil, func() ([]byte, error) { return l.cluster.Highwater(ctx, strings.Fields(report.args)...) })
			if err != nil {
				return nil, fmt.Errorf("%s: %w", report.args, err)
			}
			table.Rows[i] = append(table.Rows[i], seconds(took))
			r.failures.Check(took <= reportBound, "%s took %s with %s", report.args, took, s)
		}
	}
	return table, nil
}
