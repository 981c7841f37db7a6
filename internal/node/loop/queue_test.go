package loop

import (
	"sync"
	"testing"
)

func TestQueueLimitsItsWorkersAndMergesDuplicates(t *testing.T) {
	const items, workers = 50, 3
	var mu sync.Mutex
	done, now, most := map[*int]int{}, 0, 0
	release := make(chan struct{})
	q := NewQueue(workers, func(r *int) {
		mu.Lock()
		now++
		most = max(most, now)
		mu.Unlock()
		<-release
		mu.Lock()
		now--
		done[r]++
		mu.Unlock()
	})
	for range items {
		r := new(int)
		for range 3 { // adding an item again before it has started changes nothing
			q.Add(r)
		}
	}
	close(release)
	for finished := false; !finished; {
		q.mu.Lock()
		finished = q.active == 0
		q.mu.Unlock()
	}
	q.Stop()
	q.Add(new(int))
	if len(done) != items || most > workers {
		t.Fatalf("%d items done, %d at once", len(done), most)
	}
	for _, times := range done {
		if times > 2 { // an item that had started may have been added once more
			t.Errorf("done %d times", times)
		}
	}
}
