package plugin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
)

// The bounds of a job: a time at the small size, and a share of its script's time at every size.
const (
	smallJobBound = time.Second
	scriptShare   = 0.5
)

// timeJobs times the commands for daily work and Kafka's scripts. A command that fails does not end the run.
func (r *run) timeJobs(ctx context.Context, l *load) (*benchmark.Table, error) {
	w, err := newWorkplace(ctx, l)
	if err != nil {
		return nil, err
	}
	table := &benchmark.Table{Columns: []string{"Command"}}
	for _, j := range r.jobs {
		table.Add("`" + j.args + "`")
	}
	for _, s := range r.sizes {
		if err := w.growTo(ctx, s.partitions); err != nil {
			return nil, fmt.Errorf("grow to %d partitions: %w", s.partitions, err)
		}
		table.Columns = append(table.Columns, fmt.Sprint(s.partitions, " partitions"), "Kafka's script")
		// Jobs that share a script are compared with the same measurement.
		scriptTimes := map[script]time.Duration{}
		for i, j := range r.jobs {
			measure := func(name, want string, command func() ([]byte, error)) time.Duration {
				took, err := r.medianTime(want, func() error { return w.prepare(ctx, j) }, command)
				if err != nil {
					fmt.Printf("%s failed: %v\n", name, err)
					r.failures = append(r.failures, fmt.Sprintf("%s failed with %d partitions", name, s.partitions))
				}
				return took
			}
			took := measure(j.args, j.want, func() ([]byte, error) { return l.cluster.Highwater(ctx, strings.Fields(j.args)...) })
			r.failures.Check(s != r.sizes[0] || took < smallJobBound, "%s took %s with %d partitions", j.args, seconds(took), s.partitions)
			scripted := "none"
			if j.script.line != "" {
				if _, measured := scriptTimes[j.script]; !measured {
					scriptTimes[j.script] = measure(j.script.line, j.script.want, func() ([]byte, error) { return w.runScript(ctx, j.script) })
				}
				reference := scriptTimes[j.script]
				r.failures.Check(reference == 0 || took.Seconds() <= scriptShare*reference.Seconds(),
					"%s took %s with %d partitions, and Kafka's script %s", j.args, seconds(took), s.partitions, seconds(reference))
				scripted = jobCell(reference)
			}
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			table.Rows[i] = append(table.Rows[i], jobCell(took), scripted)
			fmt.Printf("%d partitions: %s: %s; script: %s\n", s.partitions, j.args, jobCell(took), scripted)
		}
	}
	return table, nil
}

// jobCell formats a result of medianTime, which is 0 after a failure.
func jobCell(took time.Duration) string {
	if took == 0 {
		return "failed"
	}
	return seconds(took)
}
