package topic

import (
	"context"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// observed is the state that one reconciliation decides on. Its objects may belong to the cache.
type observed struct {
	t *hwv1alpha1.Topic
	// set is nil if the ReplicaSet does not exist, is being deleted or grants nothing to t's namespace.
	set       *resolved.ReplicaSet
	clusterID string
	state     cluster.State
	now       time.Time
	// children are t's Partitions by index. duplicates are the younger ones for an index that has several.
	children   map[int32]*hwv1alpha1.Partition
	duplicates []*hwv1alpha1.Partition
	// strays are the Partitions that have lost their owner reference to t, or to a Topic of its name.
	strays []*hwv1alpha1.Partition
	// views are the Partitions with managedBy that are not being deleted, the oldest for each index.
	views map[int32]*hwv1alpha1.Partition
	// foreign are the names of the other Partitions, and rivals the other Topics, that name the same Kafka topic
	// in t's namespace.
	foreign []string
	rivals  []*hwv1alpha1.Topic
	// outranked means that t is a tenant's, and an object in the ReplicaSet's namespace names the same Kafka topic.
	outranked bool
	// successor is a tenant's Topic that t outranks. Only observeLive sets it.
	successor *hwv1alpha1.Topic
	// blocked means that the status is to report only that the Partitions cannot be deleted.
	blocked bool
	// facts is nil without a connection.
	facts  *cluster.FactBook
	groups groupsProgress
	// heldFactor is set while an omitted replication factor stays above the default.
	heldFactor []omission.Held
}

// observe reads the cache. The connection is nil if the operator has none to t's cluster, or t's namespace may
// not learn the state of the Kafka topic.
func (r *Reconciler) observe(ctx context.Context, t *hwv1alpha1.Topic) (o observed, connection cluster.Connection, err error) {
	o.t, o.now = t, time.Now()
	if o.set, err = tenants.ReplicaSet(ctx, r.Client, t); err != nil {
		return o, nil, err
	}
	if o.grant().CheckTopicName(t.EffectiveTopic()) == nil {
		connection, o.clusterID, _ = r.Clusters.Lookup(t.ReplicaSetKey(), o.set.UID)
		if tenancy.IsTenant(t) {
			if o.outranked, err = tenants.Outranked(ctx, r.Client, t.ReplicaSetKey(), t.EffectiveTopic()); err != nil {
				return o, nil, err
			}
		}
	}
	if connection != nil {
		o.state, o.facts = connection.State().AfterImport(o.set), connection.Facts()
	}
	o.resolveFactor()
	partitions, err := caches.PartitionsOfTopic(ctx, caches.In(r.Client, t.Namespace), t.ReplicaSetKey(), t.EffectiveTopic())
	if err != nil {
		return o, nil, err
	}
	o.setPartitions(partitions)
	topics, err := caches.CachedTopicsOf(ctx, caches.In(r.Client, t.Namespace), t.ReplicaSetKey(), t.EffectiveTopic())
	o.setRivals(topics)
	return o, connection, err
}

// observeLive replaces the Partitions and rivals with those of the API server.
func (r *Reconciler) observeLive(ctx context.Context, o *observed) error {
	if err := r.observeOtherNamespace(ctx, o); err != nil {
		return err
	}
	live := caches.In(r.Live, o.t.Namespace)
	partitions, err := caches.LivePartitionsOfTopic(ctx, live, o.t.ReplicaSetKey(), o.t.EffectiveTopic())
	if err != nil {
		return err
	}
	o.setPartitions(partitions)
	topics, err := caches.LiveTopicsOf(ctx, live, o.t.ReplicaSetKey(), o.t.EffectiveTopic())
	o.setRivals(topics)
	return err
}

func (o *observed) setRivals(topics []*hwv1alpha1.Topic) {
	o.rivals = slices.DeleteFunc(topics, func(t *hwv1alpha1.Topic) bool { return t.UID == o.t.UID })
	slices.SortFunc(o.rivals, func(a, b *hwv1alpha1.Topic) int { return strings.Compare(a.Name, b.Name) })
}

// setPartitions sorts the Partitions of o.t's Kafka topic into children, duplicates, strays, views and foreign.
func (o *observed) setPartitions(all []hwv1alpha1.Partition) {
	o.children, o.duplicates, o.strays, o.foreign = map[int32]*hwv1alpha1.Partition{}, nil, nil, nil
	o.views = map[int32]*hwv1alpha1.Partition{}
	for i := range all {
		p := &all[i]
		if p.ReplicaSetKey() != o.t.ReplicaSetKey() || p.EffectiveTopic() != o.t.EffectiveTopic() || p.OwningMirror() != nil {
			continue
		}
		switch other := o.children[p.Spec.Index]; {
		case p.IsView():
			if oldest := o.views[p.Spec.Index]; p.DeletionTimestamp.IsZero() &&
				(oldest == nil || ownership.Precedes(p, oldest)) {
				o.views[p.Spec.Index] = p
			}
		case isStray(o.t, p):
			o.strays = append(o.strays, p)
		case !metav1.IsControlledBy(p, o.t):
			if p.OwningTopic() == nil || p.DeletionTimestamp.IsZero() { // A witness outlasts its Topic briefly.
				o.foreign = append(o.foreign, p.Name)
			}
		case other == nil:
			o.children[p.Spec.Index] = p
		case ownership.Precedes(p, other):
			o.children[p.Spec.Index], o.duplicates = p, append(o.duplicates, other)
		default:
			o.duplicates = append(o.duplicates, p)
		}
	}
	// The cache lists in a random order, and the status names the first obstacle.
	slices.SortFunc(o.duplicates, byName)
	slices.Sort(o.foreign)
}

func byName(a, b *hwv1alpha1.Partition) int { return strings.Compare(a.Name, b.Name) }

// kafkaTopic returns the committed topic with t's name, or nil if there is none or the metadata is unknown.
func (o observed) kafkaTopic() *metadata.Topic {
	if o.state.Image == nil {
		return nil
	}
	topic, _ := o.state.Image.Topic(o.t.EffectiveTopic())
	return topic
}

// vanished reports whether the recorded topic is gone. A topic with the same name and another ID is another topic.
func (o observed) vanished() bool {
	topic := o.kafkaTopic()
	return o.t.Status.TopicID != "" && o.state.Image != nil && (topic == nil || topic.ID.String() != o.t.Status.TopicID)
}

// count is the number of partitions of the Kafka topic, or the recorded number while the metadata is unknown.
func (o observed) count() int32 {
	switch topic := o.kafkaTopic(); {
	case o.state.Image == nil:
		return o.t.Status.Partitions
	case topic == nil || o.vanished():
		return 0
	default:
		return int32(topic.NumPartitions()) //nolint:gosec // Kafka counts partitions in 32 bits
	}
}

// stale reports whether the metadata is older than the status, as it can be after a restart of the operator.
func (o observed) stale() bool {
	status := &o.t.Status
	return status.AsOf != nil && status.ClusterID == o.clusterID && o.state.Lags(status.AsOf.Offset, o.now)
}

// reachable reports whether the metadata is current and the cluster can receive requests.
func (o observed) reachable() bool {
	return o.state.Image != nil && o.state.Reach == cluster.Following && !o.stale()
}
