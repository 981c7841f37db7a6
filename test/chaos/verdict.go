package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/test/history"
)

// linearWithin bounds the search for an order of the small histories.
const linearWithin = time.Minute

// verdict is what the histories show.
type verdict struct {
	history       *history.Report
	small, topics history.Linear
}

// mustBeBad is nil when what a disk that is set back does to a single replica was found.
func (v verdict) mustBeBad() error {
	for _, kind := range []history.Violation{history.Lost, history.Inconsistent, history.Retracted} {
		if v.history.Violations[kind] == 0 {
			return fmt.Errorf("nothing was found %s, though acknowledged records were taken away", kind)
		}
	}
	if len(v.small.Broken) == 0 {
		return errors.New("porcupine found an order of a log that was set back")
	}
	return nil
}

// judge checks the histories and prints what they show.
func judge(orders, small []history.Op, topics []history.TopicOp) (verdict, error) {
	var errs []error
	v := verdict{history.Check(orders), history.CheckLog(history.WithoutDeposedReads(small), linearWithin), history.CheckTopics(topics, linearWithin)}
	r := v.history
	var counts []string
	for _, kind := range history.All {
		counts = append(counts, fmt.Sprintf("%s %d", kind, r.Violations[kind]))
	}
	fmt.Printf("  history: sent %d, acknowledged %d (acks=all) and %d (acks=1, of which %d are lost, as may be), refused %d, unknown %d\n"+
		"           %d records read in %d polls, %d latest offsets, %d records in the end\n"+
		"  groups: %d records received, %d offset commits acknowledged, %d offsets fetched\n  violations: %s\n",
		r.Sent, r.Acked, r.WeakAcked, r.WeakLost, r.Refused, r.Unknown, r.Read, r.Polls, r.Probes, r.Drained,
		r.GroupRead, r.Commits, r.OffsetFetches, strings.Join(counts, ", "))
	if r.Bad() > 0 {
		errs = append(errs, fmt.Errorf("%d violations, such as\n  %s", r.Bad(), strings.Join(r.Examples, "\n  ")))
	}
	if r.Acked == 0 || r.Read == 0 || r.Probes == 0 || r.Drained == 0 {
		errs = append(errs, errors.New("the history shows nothing: something was never acknowledged, read or told"))
	}
	for _, part := range []struct {
		what string
		l    history.Linear
	}{
		{"the small topic", v.small},
		{"topics made, grown and deleted", v.topics},
	} {
		told := "linear"
		switch {
		case len(part.l.Broken) > 0:
			told = "NOT linear: " + strings.Join(part.l.Broken, ", ")
			errs = append(errs, fmt.Errorf("%s: %s", part.what, told))
		case len(part.l.Undecided) > 0:
			told = "undecided within the time: " + strings.Join(part.l.Undecided, ", ")
			errs = append(errs, fmt.Errorf("%s: %s", part.what, told))
		case part.l.Operations == 0:
			errs = append(errs, fmt.Errorf("%s: no operation", part.what))
		}
		fmt.Printf("  porcupine: %d operations on %s: %s\n", part.l.Operations, part.what, told)
	}
	return v, errors.Join(errs...)
}

// pipelineCheckers has a checker for each pipeline, by name.
type pipelineCheckers map[string]*history.Pipeline

func (c pipelineCheckers) of(name string) *history.Pipeline {
	if c[name] == nil {
		c[name] = history.NewPipeline()
	}
	return c[name]
}

// judge prints what the pipelines' histories show.
func (c pipelineCheckers) judge() (err error) {
	for _, name := range slices.Sorted(maps.Keys(c)) {
		r := &c[name].PipelineReport
		fmt.Printf("  transactions of %s: %d committed, %d aborted, %d unknown; %d outputs, %d offsets, %d reads of a table replica (%d compacted); %d violations\n",
			name, r.Committed, r.Aborted, r.Unknown, r.Outputs, r.OffsetsReads, r.TableReads, r.Compacted, r.Findings.Bad())
		if r.Findings.Bad() > 0 {
			err = errors.Join(err, fmt.Errorf("pipeline %s: %d violations, such as\n  %s", name, r.Findings.Bad(), strings.Join(r.Findings.Examples, "\n  ")))
		}
		if slices.Contains([]int{r.Committed, r.Aborted, r.Outputs, r.OffsetsReads, r.TableReads}, 0) {
			err = errors.Join(err, fmt.Errorf("the history of pipeline %s proves nothing, because one of its counts is 0", name))
		}
	}
	return err
}

// recheck judges the histories that an earlier run has left in a directory.
func recheck(dir string) error {
	orders, err := load(dir, ordersFile, history.Load)
	if err != nil {
		return err
	}
	small, err := load(dir, smallFile, history.Load)
	if err != nil {
		return err
	}
	topics, err := load(dir, topicsFile, history.LoadTopics)
	if err != nil {
		return err
	}
	ops, err := load(dir, pipelinesFile, history.LoadPipelines)
	if err != nil {
		return err
	}
	checkers := pipelineCheckers{}
	for _, op := range ops {
		checkers.of(op.Pipeline).Add(op)
	}
	_, err = judge(orders, small, topics)
	return errors.Join(err, checkers.judge())
}

func load[T any](dir, name string, from func(io.Reader) ([]T, error)) ([]T, error) {
	f, err := os.Open(filepath.Join(dir, name))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	ops, err := from(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Name(), err)
	}
	return ops, nil
}
