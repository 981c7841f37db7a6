package partition

import (
	"context"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

// forSiblings is how long new Partitions wait for the next one of their topic.
const forSiblings = 200 * time.Millisecond

// firstStatusPatience bounds how long a new Partition stays without a status while it waits for its siblings.
const firstStatusPatience = 2 * time.Minute

// addFinalizer also records the intent to create a missing partition. The watch delivers the changed object.
func (r *Reconciler) addFinalizer(ctx context.Context, f *facts) error {
	changed := f.p.DeepCopy()
	controllerutil.AddFinalizer(changed, finalizer)
	if ownership.Unreported(f.p) && f.following() && f.verdict.accepted() && f.committed() == nil {
		metav1.SetMetaDataAnnotation(&changed.ObjectMeta, ownership.IntentAnnotation, string(f.p.UID))
	}
	return r.patch(ctx, f.p, changed)
}

// withdrawIntent removes the annotation once the topic of that name is not, or no longer, the one created for the
// Partition. Otherwise, clearing the status would make another client's topic count as created, and deletable.
func (r *Reconciler) withdrawIntent(ctx context.Context, f *facts) error {
	foreign := f.p.Status.Origin == hwv1alpha1.OriginAdopted || f.family.vanished(f.p, f.state.Image)
	if !foreign || !ownership.HasIntentAnnotation(f.p) {
		return nil
	}
	changed := f.p.DeepCopy()
	delete(changed.Annotations, ownership.IntentAnnotation)
	return r.patch(ctx, f.p, changed)
}

func (f *facts) following() bool { return f.state.Image != nil && f.state.Reach == cluster.Following }

// deferFirstStatus returns how long the first status may wait because a creation in progress would replace it, or 0.
// It waits until the Partition that sends the request has reported the result.
func (f *facts) deferFirstStatus(planned topicplan.Request) time.Duration {
	if !ownership.Unreported(f.p) || !ownership.Intends(f.p) || !f.following() || !f.verdict.accepted() {
		return 0
	}
	requester, exists := f.family.claims[0], f.committed() != nil
	if !exists {
		requester = f.family.claims[f.family.count()]
	}
	switch {
	case requester == nil || !ownership.Unreported(requester):
		return 0
	case requester.UID == f.p.UID && (exists || !planned.Wait):
		return 0
	}
	return max(0, f.p.CreationTimestamp.Add(firstStatusPatience).Sub(f.now.Time))
}

// arrivals has a timer for each topic to which standalone Partitions are being added. Those that are applied together wait
// for it, and are then created by one request.
type arrivals struct {
	mu     sync.Mutex
	timers map[topicKey]*time.Timer
}

type topicKey struct {
	set   types.NamespacedName
	topic string
}

func topicKeyOf(p *hwv1alpha1.Partition) topicKey {
	return topicKey{p.ReplicaSetKey(), p.EffectiveTopic()}
}

func needsFinalizer(p *hwv1alpha1.Partition) bool {
	return p.DeletionTimestamp.IsZero() && standalone(p) && !tenancy.IsTenant(p) && !controllerutil.ContainsFinalizer(p, finalizer)
}

// note restarts the timer of p's topic. settled runs once no further Partition has arrived for forSiblings.
func (a *arrivals) note(p *hwv1alpha1.Partition, settled func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	key := topicKeyOf(p)
	if timer := a.timers[key]; timer != nil {
		timer.Reset(forSiblings)
		return
	}
	if a.timers == nil {
		a.timers = map[topicKey]*time.Timer{}
	}
	a.timers[key] = time.AfterFunc(forSiblings, func() {
		a.mu.Lock()
		delete(a.timers, key)
		a.mu.Unlock()
		settled()
	})
}

// pending reports whether more siblings of p are expected.
func (a *arrivals) pending(p *hwv1alpha1.Partition) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.timers[topicKeyOf(p)] != nil
}
