package kafkaapi

import (
	"context"
	"errors"
	"testing"
)

func TestProducerIDsAreUniqueAndOneBlockIsAskedForAtATime(t *testing.T) {
	b := newTestBroker(t)
	asked, answer := make(chan struct{}, 100), make(chan int64)
	b.producerIDs.askBlock = func(context.Context) (int64, int32, error) {
		asked <- struct{}{}
		first, ok := <-answer
		if !ok {
			return 0, 0, errors.New("the controller is away")
		}
		return first, 3, nil
	}
	type result struct {
		id  int64
		err error
	}
	results := make(chan result)
	for range 6 {
		go func() {
			id, err := b.producerIDs.allocate(t.Context())
			results <- result{id, err}
		}()
	}
	seen := map[int64]bool{}
	for _, first := range []int64{1000, 5000} {
		<-asked
		answer <- first
		for range 3 {
			r := <-results
			if r.err != nil || seen[r.id] || r.id < first || r.id >= first+3 {
				t.Fatalf("id %d, %v after %v", r.id, r.err, seen)
			}
			seen[r.id] = true
		}
	}
	// All who wait share a failure; one whose client goes waits no longer.
	gone, cancel := context.WithCancel(t.Context())
	left := make(chan error)
	go func() { _, err := b.producerIDs.allocate(gone); left <- err }()
	<-asked
	cancel()
	if err := <-left; !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	go func() { _, err := b.producerIDs.allocate(t.Context()); left <- err }()
	close(answer)
	if err := <-left; err == nil {
		t.Fatal("an id without a block")
	}
}
