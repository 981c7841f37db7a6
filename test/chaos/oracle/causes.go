package oracle

import (
	"slices"
	"sync"
	"time"
)

// AnyPod is the pod of a fault that can affect every broker.
const AnyPod = "*"

// Linger is how long after its end a fault can still remove a replica from an ISR. It exceeds the broker session and
// 1.5 times replicaLagTimeMax.
const Linger = 10 * time.Second

// Causes holds the reasons that the injected faults justify in a status. It is safe for concurrent use.
type Causes struct {
	mu     sync.Mutex
	faults map[cause]span
}

type cause struct{ pod, reason string }

type span struct {
	running int
	ended   time.Time
}

// Begin justifies reasons for a pod until shortly after the time that is passed to end.
func (c *Causes) Begin(pod string, reasons ...string) (end func(time.Time)) {
	change := func(running int, ended time.Time) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.faults == nil {
			c.faults = map[cause]span{}
		}
		for _, reason := range reasons {
			s := c.faults[cause{pod, reason}]
			if s.running += running; ended.After(s.ended) {
				s.ended = ended
			}
			c.faults[cause{pod, reason}] = s
		}
	}
	change(1, time.Time{})
	return func(at time.Time) { change(-1, at) }
}

// Of returns the reasons that are justified for a pod.
func (c *Causes) Of(now time.Time, pod string) (reasons []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, s := range c.faults {
		if (key.pod == pod || key.pod == AnyPod) && (s.running > 0 || now.Sub(s.ended) < Linger) {
			reasons = append(reasons, key.reason)
		}
	}
	return reasons
}

// evidenceDelay is how much later than an exit from the ISR the test may learn of its cause, such as a deleted pod.
const evidenceDelay = 2 * time.Second

// Exit collects the possible causes of one replica's absence from the ISR. A fault that begins after the replica has
// left is not among them. If the status has skipped a brief return, it may give the cause of either exit.
type Exit struct {
	inISRAt time.Time
	reasons []string
}

// Observe records whether the replica is in the committed ISR, whether the status shows that partition epoch, and the
// reasons that are justified now. It returns the reasons that the status may give.
func (e *Exit) Observe(now time.Time, committed, shown bool, justified []string) []string {
	if committed {
		if e.inISRAt = now; shown {
			e.reasons = nil
		}
	}
	if now.Sub(e.inISRAt) <= evidenceDelay {
		e.reasons = slices.Compact(slices.Sorted(slices.Values(append(e.reasons, justified...))))
	}
	return e.reasons
}
