package partition

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/precedence"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/operator/tenancy"
)

const (
	// massChange is the number of changed Partitions of one ReplicaSet, in one window or still queued, above which their
	// events are summarized on the ReplicaSet.
	massChange = precedence.MassChange
	// summaryWindow is the period that one summary covers.
	summaryWindow = 10 * time.Second
)

// summarized are the reasons that a broker's failure or a rebalance causes on many Partitions. Possible data loss, corruption and problems
// with a spec always get an event of their own.
var summarized = []string{
	hwv1alpha1.EventISRShrunk, hwv1alpha1.EventISRExpanded, hwv1alpha1.EventISRFlapping, hwv1alpha1.EventISRSettled,
	hwv1alpha1.EventUnderMinISR, hwv1alpha1.EventMinISRRestored,
	hwv1alpha1.EventLeaderElected, hwv1alpha1.EventLeaderLost, hwv1alpha1.EventLeaderTooSlow,
	hwv1alpha1.EventReassignmentStarted, hwv1alpha1.EventReassignmentCompleted, hwv1alpha1.EventReassignmentCancelled, hwv1alpha1.EventReplicaRemoved,
	hwv1alpha1.EventPartitionCreated, hwv1alpha1.EventPartitionAdopted, hwv1alpha1.EventCompactionProblem,
	hwv1alpha1.EventTransactionOverdue, hwv1alpha1.EventTransactionResolved,
}

// summaries collects the events of mass changes. It lives in memory, so a crash loses up to one window of summaries.
type summaries struct {
	// backlog returns how many Partitions of a ReplicaSet wait for a write. If it is nil, nothing is summarized.
	backlog func(types.NamespacedName) int

	mu      sync.Mutex
	windows map[types.NamespacedName]*window
}

type window struct {
	start   time.Time
	mass    bool
	changed map[string]bool
	// withheld has the events by reason and Partition name. A reconciliation that is repeated counts once.
	withheld map[string]map[string]report.Event
}

func newWindow(start time.Time, mass bool) *window {
	return &window{start: start, mass: mass, changed: map[string]bool{}, withheld: map[string]map[string]report.Event{}}
}

// filter returns the events that are to be written on p, and keeps the others for a summary.
func (s *summaries) filter(p *hwv1alpha1.Partition, events []report.Event, now time.Time) (own []report.Event) {
	if s.backlog == nil {
		return events
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, event := range events {
		if !slices.Contains(summarized, event.Reason) || !s.withhold(p, event, now) {
			own = append(own, event)
		}
	}
	return own
}

func (s *summaries) withhold(p *hwv1alpha1.Partition, event report.Event, now time.Time) bool {
	set := p.ReplicaSetKey()
	if s.windows == nil {
		s.windows = map[types.NamespacedName]*window{}
	}
	if s.windows[set] == nil {
		s.windows[set] = newWindow(now, false)
	}
	w := s.windows[set]
	name := tenancy.Name(p)
	w.changed[name] = true
	if w.mass = w.mass || len(w.changed) > massChange || s.backlog(set) > massChange; !w.mass {
		return false
	}
	if w.withheld[event.Reason] == nil {
		w.withheld[event.Reason] = map[string]report.Event{}
	}
	w.withheld[event.Reason][name] = event
	return true
}

// due ends the windows that have expired and returns their summaries by ReplicaSet.
func (s *summaries) due(now time.Time) map[types.NamespacedName][]report.Event {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[types.NamespacedName][]report.Event{}
	for set, w := range s.windows {
		if now.Sub(w.start) < summaryWindow {
			continue
		}
		for _, reason := range slices.Sorted(maps.Keys(w.withheld)) {
			all[set] = append(all[set], summarize(w.withheld[reason], w.start))
		}
		if len(w.changed) > massChange || w.mass && s.backlog(set) > 0 {
			s.windows[set] = newWindow(now, true)
		} else {
			delete(s.windows, set)
		}
	}
	return all
}

// summarize returns one event in place of those of one reason, which are keyed by Partition name.
func summarize(events map[string]report.Event, start time.Time) report.Event {
	const listed = 3
	names := slices.Sorted(maps.Keys(events))
	subject := "Partition " + names[0]
	if len(names) > 1 {
		subject = fmt.Sprintf("%d Partitions (%s", len(names), strings.Join(names[:min(listed, len(names))], ", "))
		if len(names) > listed {
			subject += ", ..."
		}
		subject += "), for example " + names[0]
	}
	summary := events[names[0]]
	summary.Key, summary.Message = fmt.Sprint(start.UnixNano()), subject+": "+summary.Message
	return summary
}

// writeEvents writes a Partition's events, except those that are summarized.
func (r *Reconciler) writeEvents(ctx context.Context, p *hwv1alpha1.Partition, events ...report.Event) error {
	return r.Events.Write(ctx, hwv1alpha1.KindPartition, p, r.summaries.filter(p, events, time.Now())...)
}

// writeSummaries writes the summaries that are due, until ctx ends.
func (r *Reconciler) writeSummaries(ctx context.Context) error {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-ticker.C:
			for name, events := range r.summaries.due(now) {
				if err := r.writeSummary(ctx, name, events); err != nil {
					log.FromContext(ctx).Error(err, "failed to write the summary of Partition events", "replicaSet", name.String())
				}
			}
		}
	}
}

func (r *Reconciler) writeSummary(ctx context.Context, name types.NamespacedName, events []report.Event) error {
	ctx, cancel := context.WithTimeout(ctx, summaryWindow)
	defer cancel()
	var set hwv1alpha1.ReplicaSet
	if err := r.Client.Get(ctx, name, &set); err != nil {
		return client.IgnoreNotFound(err)
	}
	return r.Events.Write(ctx, hwv1alpha1.KindReplicaSet, &set, events...)
}
