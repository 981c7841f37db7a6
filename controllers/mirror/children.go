package mirror

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/indexes"
	"github.com/highwater-io/highwater/internal/operator/tenancy"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// writesPerReconcile bounds the writes to a Mirror's Partitions.
const writesPerReconcile = 128

// objects are the Topics and Partitions of a ReplicaSet.
type objects struct {
	// managed has the Kafka topics that an object names which is not a Mirror's.
	managed map[string]bool
	// children has the UIDs of each Mirror's Partitions, by name.
	children map[types.UID]map[string]types.UID
	// wanted counts the Partitions of the Mirrors that were reconciled so far.
	wanted int
}

func (r *Reconciler) listObjects(ctx context.Context, set *hwv1alpha1.ReplicaSet) (objects, error) {
	o := objects{managed: map[string]bool{}, children: map[types.UID]map[string]types.UID{}}
	everywhere, key := indexes.In(r.Client, metav1.NamespaceAll), client.ObjectKeyFromObject(set)
	topics, err := indexes.TopicsOf(ctx, everywhere, key, "")
	if err != nil && !meta.IsNoMatchError(err) {
		return o, err
	}
	for _, t := range topics {
		o.managed[t.EffectiveTopic()] = o.managed[t.EffectiveTopic()] || tenancy.Includes(set, t)
	}
	return o, indexes.EachPartitionOf(ctx, r.Client, key, func(p *hwv1alpha1.Partition) {
		owner := p.OwningMirror()
		if owner == nil {
			o.managed[p.EffectiveTopic()] = true
			return
		}
		if o.children[owner.UID] == nil {
			o.children[owner.UID] = map[string]types.UID{}
		}
		o.children[owner.UID][p.Name] = p.UID
	})
}

// syncChildren keeps a Partition for each partition of the mirrored topics that have no other object. pending means that
// writes remain.
func (r *Reconciler) syncChildren(ctx context.Context, s *subject, o *objects) (pending bool, err error) {
	existing, writes := o.children[s.UID], 0
	for _, t := range s.topics {
		if !t.Link.ReadOnly() || o.managed[t.Name] {
			continue
		}
		if o.wanted += t.Local.NumPartitions(); o.wanted > hwv1alpha1.MaxMirrorPartitions {
			s.remark = fmt.Sprintf("the topics from %s on are copied without Partition objects, of which the ReplicaSet's Mirrors create at most %d", t.Name, hwv1alpha1.MaxMirrorPartitions)
			break
		}
		for index, state := range t.Local.Partitions() {
			name := childName(s.Name, t.Local, index)
			if _, exists := existing[name]; exists {
				delete(existing, name)
			} else if writes++; writes <= writesPerReconcile {
				problem, err := classify(r.Client.Create(ctx, newChild(s.Mirror, name, t.Name, index, state)), "create Partition "+name)
				if err != nil || problem != nil {
					s.rejected = cmp.Or(s.rejected, problem)
					return false, err
				}
			}
		}
	}
	for name, uid := range existing {
		if writes++; writes <= writesPerReconcile {
			child := &hwv1alpha1.Partition{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: name}}
			if err := r.Client.Delete(ctx, child, client.Preconditions{UID: &uid}); client.IgnoreNotFound(err) != nil {
				return false, fmt.Errorf("delete Partition %s: %w", name, err)
			}
		}
	}
	return writes > writesPerReconcile, nil
}

// childName has a part of the topic ID, because Kafka's names need not be distinct as object names, and a Partition does not
// follow a recreated topic.
func childName(mirror string, topic *metadata.Topic, index int32) string {
	const maxTopicChars = 100
	name := strings.NewReplacer("_", "-", ".", "-").Replace(strings.ToLower(topic.Name))
	return fmt.Sprintf("%s-%s-%x-%d", mirror, name[:min(len(name), maxTopicChars)], topic.ID[:3], index)
}

func newChild(m *hwv1alpha1.Mirror, name, topic string, index int32, state *metadata.Partition) *hwv1alpha1.Partition {
	p := &hwv1alpha1.Partition{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: m.Namespace, Name: name, Labels: map[string]string{hwv1alpha1.MirrorLabel: m.Name},
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(m, hwv1alpha1.GroupVersion.WithKind(hwv1alpha1.KindMirror))},
		},
		Spec: hwv1alpha1.PartitionSpec{ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Name: m.Spec.ReplicaSetRef.Name}, Topic: topic, Index: index},
	}
	if index == 0 { // The schema requires it.
		p.Spec.ReplicationFactor = new(int32(len(state.Replicas) - len(state.Adding)))
	}
	return p
}
