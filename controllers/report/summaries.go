package report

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
	"github.com/highwater-io/highwater/controllers/tenancy"
)

const (
	// massChange is the number of changed objects of one ReplicaSet, in one window or still queued, above which their
	// events are summarized on the ReplicaSet.
	massChange = MassChange
	// summaryWindow is the period that one summary covers.
	summaryWindow = 10 * time.Second
)

// Summaries collects the events of one kind. It lives in memory, so a crash loses up to one window of summaries. It is
// safe for concurrent use, and the zero value summarizes nothing.
type Summaries struct {
	// Kind is that of the objects.
	Kind string
	// Reasons are those that may be summarized.
	Reasons []string
	// Backlog returns how many objects of a ReplicaSet wait for a write.
	Backlog func(types.NamespacedName) int

	mu      sync.Mutex
	windows map[types.NamespacedName]*window
}

type window struct {
	start   time.Time
	mass    bool
	changed map[string]bool
	// withheld has the events by reason and object name. A reconciliation that is repeated counts once.
	withheld map[string]map[string]Event
}

func newWindow(start time.Time, mass bool) *window {
	return &window{start: start, mass: mass, changed: map[string]bool{}, withheld: map[string]map[string]Event{}}
}

// Filter returns the events that are to be written on an object, and keeps the others for a summary.
func (s *Summaries) Filter(object tenancy.Object, events []Event, now time.Time) (own []Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, event := range events {
		if !slices.Contains(s.Reasons, event.Reason) || !s.withhold(object, event, now) {
			own = append(own, event)
		}
	}
	return own
}

func (s *Summaries) withhold(object tenancy.Object, event Event, now time.Time) bool {
	set := object.ReplicaSetKey()
	if s.windows == nil {
		s.windows = map[types.NamespacedName]*window{}
	}
	if s.windows[set] == nil {
		s.windows[set] = newWindow(now, false)
	}
	w := s.windows[set]
	name := tenancy.Name(object)
	w.changed[name] = true
	if w.mass = w.mass || len(w.changed) > massChange || s.Backlog(set) > massChange; !w.mass {
		return false
	}
	if w.withheld[event.Reason] == nil {
		w.withheld[event.Reason] = map[string]Event{}
	}
	w.withheld[event.Reason][name] = event
	return true
}

// due ends the windows that have expired and returns their summaries by ReplicaSet.
func (s *Summaries) due(now time.Time) map[types.NamespacedName][]Event {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[types.NamespacedName][]Event{}
	for set, w := range s.windows {
		if now.Sub(w.start) < summaryWindow {
			continue
		}
		for _, reason := range slices.Sorted(maps.Keys(w.withheld)) {
			all[set] = append(all[set], summarize(s.Kind, w.withheld[reason], w.start))
		}
		if len(w.changed) > massChange || w.mass && s.Backlog(set) > 0 {
			s.windows[set] = newWindow(now, true)
		} else {
			delete(s.windows, set)
		}
	}
	return all
}

// summarize returns one event in place of those of one reason, which are keyed by object name.
func summarize(kind string, events map[string]Event, start time.Time) Event {
	const listed = 3
	names := slices.Sorted(maps.Keys(events))
	subject := kind + " " + names[0]
	if len(names) > 1 {
		subject = fmt.Sprintf("%d %ss (%s", len(names), kind, strings.Join(names[:min(listed, len(names))], ", "))
		if len(names) > listed {
			subject += ", ..."
		}
		subject += "), for example " + names[0]
	}
	summary := events[names[0]]
	summary.Key, summary.Message = fmt.Sprint(start.UnixNano()), subject+": "+summary.Message
	return summary
}

// Run writes the summaries that are due, until ctx ends.
func (s *Summaries) Run(ctx context.Context, cache client.Reader, writer *Events) error {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-ticker.C:
			for name, events := range s.due(now) {
				if err := write(ctx, cache, writer, name, events); err != nil {
					log.FromContext(ctx).Error(err, "failed to write the summary of events", "kind", s.Kind,
						"replicaSet", name.String())
				}
			}
		}
	}
}

func write(ctx context.Context, cache client.Reader, writer *Events, name client.ObjectKey,
	events []Event) error {
	ctx, cancel := context.WithTimeout(ctx, summaryWindow)
	defer cancel()
	var set hwv1alpha1.ReplicaSet
	if err := cache.Get(ctx, name, &set); err != nil {
		return client.IgnoreNotFound(err)
	}
	return writer.Write(ctx, hwv1alpha1.KindReplicaSet, &set, events...)
}
