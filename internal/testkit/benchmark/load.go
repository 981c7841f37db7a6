package benchmark

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"
)

// Load of a run, which the processes take as flags.
type Load struct {
	Clients int
	// Warmup is not counted; For is.
	Warmup, For time.Duration
}

// LoadResult of a run. Durations are in nanoseconds.
type LoadResult struct {
	Operations int           `json:"operations"`
	Elapsed    time.Duration `json:"elapsed"`
	P50        time.Duration `json:"p50"`
	P99        time.Duration `json:"p99"`
	Max        time.Duration `json:"max"`
}

// PerSecond is how many operations a second took.
func (r LoadResult) PerSecond() float64 { return float64(r.Operations) / r.Elapsed.Seconds() }

// RunLoad has each client do operations until the time is up. An operation that fails ends the run: what was not done must
// not count as done quickly.
func RunLoad(ctx context.Context, s Load, operation func(ctx context.Context, client, n int) error) (LoadResult, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	began := time.Now()
	from, until := began.Add(s.Warmup), began.Add(s.Warmup+s.For)
	took := make([][]time.Duration, s.Clients)
	var running sync.WaitGroup
	for client := range s.Clients {
		running.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				start := time.Now()
				if !start.Before(until) {
					return
				}
				if err := operation(ctx, client, n); err != nil {
					cancel(fmt.Errorf("client %d, operation %d: %w", client, n, err))
					return
				}
				// Counted is what ends in time, whenever it began: that is what got done.
				if end := time.Now(); !end.Before(from) && end.Before(until) {
					took[client] = append(took[client], end.Sub(start))
				}
			}
		})
	}
	running.Wait()
	if err := context.Cause(ctx); err != nil {
		return LoadResult{}, err
	}
	all := slices.Concat(took...)
	if len(all) == 0 {
		return LoadResult{}, errors.New("no operation ended in time")
	}
	p50, p99 := Quantile(all, 0.5), Quantile(all, 0.99)
	return LoadResult{Operations: len(all), Elapsed: s.For, P50: p50, P99: p99, Max: slices.Max(all)}, nil
}

// Print writes the result as ReadResult reads it.
func (r LoadResult) Print(w io.Writer) error { return json.NewEncoder(w).Encode(r) }

// ReadLoadResult reads what a load printed.
func ReadLoadResult(printed []byte) (r LoadResult, err error) {
	if err = json.Unmarshal(printed, &r); err == nil && (r.Operations <= 0 || r.Elapsed <= 0) {
		err = errors.New("it counted nothing")
	}
	if err != nil {
		return LoadResult{}, fmt.Errorf("the load's result %q: %w", printed, err)
	}
	return r, nil
}
