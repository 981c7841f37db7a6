package status

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/devcluster"
)

// seen is one state of the Partition as a watch showed it.
type seen struct {
	at     time.Time
	epoch  int32
	isr    []int32
	inSync metav1.ConditionStatus
}

// watcher notes each state of one Partition.
type watcher struct {
	client client.WithWatch
	name   string

	mu     sync.Mutex
	states []seen
	err    error
}

// run watches until ctx ends.
func (w *watcher) run(ctx context.Context) {
	named := client.MatchingFieldsSelector{Selector: fields.OneTermEqualSelector("metadata.name", w.name)}
	if err := devcluster.Watch(ctx, w.client, &hwv1alpha1.PartitionList{}, w.note, named); err != nil {
		w.mu.Lock()
		w.err = err
		w.mu.Unlock()
	}
}

func (w *watcher) note(p *hwv1alpha1.Partition, deleted bool) error {
	now := time.Now()
	if deleted {
		return errors.New("the Partition was deleted")
	}
	if p.Status.PartitionEpoch == nil {
		return nil
	}
	s := seen{at: now, epoch: *p.Status.PartitionEpoch, isr: slices.Sorted(slices.Values(p.Status.ISR)), inSync: metav1.ConditionUnknown}
	if c := meta.FindStatusCondition(p.Status.Conditions, hwv1alpha1.PartitionInSync); c != nil {
		s.inSync = c.Status
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.states = append(w.states, s)
	return nil
}

// first returns the first state at or after a time that a condition holds for.
func (w *watcher) first(after time.Time, holds func(seen) bool) (seen, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.states {
		if !s.at.Before(after) && holds(s) {
			return s, true
		}
	}
	return seen{}, false
}

func (w *watcher) failed() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}
