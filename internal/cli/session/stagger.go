package session

import (
	"context"
	"iter"
	"time"
)

// staggerDelay is how long one node may take before the next is tried too. A node that hangs still counts as ready for
// some seconds, and would otherwise cost NodeTimeout.
const staggerDelay = time.Second

// tryStaggered calls try for one address after the other, and yields each address with its result in the order of
// completion. The next call starts when one ends, or after staggerDelay. Leaving the loop cancels the remaining calls.
func tryStaggered(ctx context.Context, addresses []string, try func(context.Context, string) error) iter.Seq2[string, error] {
	type result struct {
		address string
		err     error
	}
	return func(yield func(string, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		results := make(chan result, len(addresses))
		for started, ended := 0, 0; ended < len(addresses); {
			var next <-chan time.Time
			if started < len(addresses) {
				address := addresses[started]
				go func() { results <- result{address, try(ctx, address)} }()
				started, next = started+1, time.After(staggerDelay)
			}
			select {
			case <-next:
			case r := <-results:
				if ended++; !yield(r.address, r.err) {
					return
				}
			}
		}
	}
}
