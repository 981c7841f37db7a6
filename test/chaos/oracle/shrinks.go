package oracle

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// shrinkDelay extends Linger to 20 s, because relaying needs a replicaLagTimeMax of 10 s.
const shrinkDelay = 10 * time.Second

// Shrinks finds the exits from an ISR that only a fault of the object store explains. It is safe for concurrent use.
type Shrinks struct {
	store Causes

	mu         sync.Mutex
	exits      int
	violations []string
}

// BeginStoreFault records a fault of the store, which lasts until the time that is passed to end.
func (s *Shrinks) BeginStoreFault(name string) (end func(time.Time)) {
	return s.store.Begin(AnyPod, name)
}

// Observe judges the exit of a pod's replica. others has the faults that may shrink an ISR.
func (s *Shrinks) Observe(now time.Time, pod, description string, others *Causes) {
	earlier := now.Add(-shrinkDelay)
	storeFaults, explained := s.store.Of(earlier, pod), len(others.Of(earlier, pod)) > 0
	s.mu.Lock()
	defer s.mu.Unlock()
	s.exits++
	if len(storeFaults) > 0 && !explained {
		slices.Sort(storeFaults)
		s.violations = append(s.violations, fmt.Sprintf("at %s, %s; the only faults were %s",
			now.Format(time.TimeOnly), description, strings.Join(storeFaults, " and ")))
	}
}

// Err lists the first violations.
func (s *Shrinks) Err() error {
	const maxExamples = 10
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.violations) == 0 {
		return nil
	}
	return errors.New("a fault of the store has shrunk an ISR:\n  " + strings.Join(s.violations[:min(maxExamples, len(s.violations))], "\n  "))
}

func (s *Shrinks) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprintf("%d exits from an ISR, %d of them with a store fault as the only cause", s.exits, len(s.violations))
}
