package replicaset

import (
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// DefaultPace is the time between two writes of a status in which nothing but counts of partitions changes, once
// atOnce of them have been written: replicas that flap would be two writes each time (docs/adr/0018).
const DefaultPace = 15 * time.Second

const atOnce = 10

// paces bounds how often counts are written, for each ReplicaSet. It lives in memory: a restart costs a few writes.
type paces struct {
	mu  sync.Mutex
	all map[types.NamespacedName]*rate.Limiter
	// trends has the direction of each ReplicaSet's last change of counts.
	trends map[types.NamespacedName]trend
}

// trend is the direction in which the counts of unhealthy or moving partitions change.
type trend int

const (
	noTrend trend = iota
	rising
	falling
)

func trendOf(was, is *hwv1alpha1.PartitionCounts) trend {
	if was == nil || is == nil {
		return noTrend
	}
	steps := []int32{
		is.UnderReplicated - was.UnderReplicated, is.UnderMinISR - was.UnderMinISR, is.Offline - was.Offline,
		is.Damaged - was.Damaged, is.Reassigning - was.Reassigning,
	}
	switch rose, fell := slices.Max(steps) > 0, slices.Min(steps) < 0; {
	case rose == fell:
		return noTrend
	case rose:
		return rising
	}
	return falling
}

// delay returns how long a changed status has to wait. Consecutive steps in one direction count as one write: when a broker
// with thousands of replicas falls behind or returns, they would use up the burst, and the last step would be late.
func (p *paces) delay(set types.NamespacedName, before, next *hwv1alpha1.ReplicaSetStatus, pace time.Duration, now time.Time) time.Duration {
	direction := trendOf(before.Partitions, next.Partitions)
	if mayWait(before, next) && !p.continues(set, direction) {
		if wait := p.wait(set, pace, now); wait > 0 {
			return wait
		}
	}
	if !equality.Semantic.DeepEqual(before.Partitions, next.Partitions) {
		p.setTrend(set, direction)
	}
	return 0
}

func (p *paces) continues(set types.NamespacedName, direction trend) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return direction != noTrend && p.trends[set] == direction
}

func (p *paces) setTrend(set types.NamespacedName, direction trend) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.trends == nil {
		p.trends = map[types.NamespacedName]trend{}
	}
	p.trends[set] = direction
}

// wait is how long the next write has to wait, 0 when it may be made now.
func (p *paces) wait(set types.NamespacedName, pace time.Duration, now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.all[set] == nil {
		if p.all == nil {
			p.all = map[types.NamespacedName]*rate.Limiter{}
		}
		p.all[set] = rate.NewLimiter(rate.Every(pace), atOnce)
	}
	turn := p.all[set].ReserveN(now, 1)
	wait := turn.DelayFrom(now)
	if wait > 0 {
		turn.CancelAt(now)
	}
	return wait
}

func (p *paces) forget(set types.NamespacedName) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.all, set)
	delete(p.trends, set)
}

// mayWait says whether a status differs from the one before in nothing but counts of partitions that came back or that
// only lack a replica. That more of them have no leader, are below their minimum or damaged is never held back,
// and neither is the end of an outage.
func mayWait(before, next *hwv1alpha1.ReplicaSetStatus) bool {
	was, is := before.Partitions, next.Partitions
	if was == nil || is == nil || is.Offline > was.Offline || is.UnderMinISR > was.UnderMinISR || is.Damaged > was.Damaged {
		return false
	}
	if was.Offline > 0 && is.Offline == 0 || was.UnderMinISR > 0 && is.UnderMinISR == 0 {
		return false
	}
	return equality.Semantic.DeepEqual(withoutCounts(before), withoutCounts(next))
}

func withoutCounts(s *hwv1alpha1.ReplicaSetStatus) *hwv1alpha1.ReplicaSetStatus {
	rest := s.DeepCopy()
	rest.AsOf = nil
	rest.Partitions = &hwv1alpha1.PartitionCounts{Total: s.Partitions.Total, Unmanaged: s.Partitions.Unmanaged}
	rest.Conditions = slices.DeleteFunc(rest.Conditions, func(c metav1.Condition) bool {
		return c.Type == hwv1alpha1.ReplicaSetPartitionsInSync || c.Type == hwv1alpha1.ReplicaSetBalanced
	})
	return rest
}
