package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// writesPerReconcile bounds the writes to a Mirror's Partitions.
const writesPerReconcile = 128

// objects are the Topics and Partitions of a ReplicaSet.
type objects struct {
	// claimed has the names of the Kafka topics whose Partitions are not left to a Mirror.
	claimed map[string]bool
	// configuring has the spec that configures each Kafka topic, by topic ID.
	configuring map[string]hwv1alpha1.PartitionSpec
	// children has the UIDs of each Mirror's Partitions, by name.
	children map[types.UID]map[string]types.UID
	// strays has the UIDs, by name, of the Partitions that have lost their owner reference, as after a restore of the namespace.
	strays map[mirroredTopic]map[string]types.UID
	// wanted counts the Partitions of the Mirrors that were reconciled so far.
	wanted int
	// none means that the ReplicaSet goes without Partition objects.
	none bool
}

type mirroredTopic struct{ mirror, topic string }

func newObjects() objects {
	return objects{
		claimed: map[string]bool{}, configuring: map[string]hwv1alpha1.PartitionSpec{},
		children: map[types.UID]map[string]types.UID{}, strays: map[mirroredTopic]map[string]types.UID{},
	}
}

func (r *Reconciler) listObjects(ctx context.Context, set *resolved.ReplicaSet) (objects, error) {
	o := newObjects()
	o.none = set.Spec.DefaultPartitionObjects() == hwv1alpha1.PartitionObjectsNone
	everywhere, key := caches.In(r.Client, metav1.NamespaceAll), set.Key()
	topics, err := caches.TopicsOf(ctx, everywhere, key, "")
	if err != nil && !meta.IsNoMatchError(err) {
		return o, err
	}
	for _, t := range topics {
		if tenancy.Includes(set, t) {
			o.addTopic(t)
		}
	}
	return o, caches.EachPartitionOf(ctx, r.Client, key, o.addPartition)
}

// addTopic goes by the status: a Topic that was never accepted has claimed and adopted nothing.
func (o objects) addTopic(t *hwv1alpha1.Topic) {
	if t.Status.Origin != "" {
		o.claimed[t.EffectiveTopic()] = true
		o.configuring[t.Status.TopicID] = t.PartitionSpec(0)
	}
}

func (o objects) addPartition(p *hwv1alpha1.Partition) {
	if owner := p.OwningMirror(); owner != nil {
		if o.children[owner.UID] == nil {
			o.children[owner.UID] = map[string]types.UID{}
		}
		o.children[owner.UID][p.Name] = p.UID
		return
	}
	if p.IsView() { // Its Topic counts.
		return
	}
	o.claimed[p.EffectiveTopic()] = true
	if key := (mirroredTopic{p.Labels[hwv1alpha1.MirrorLabel], p.EffectiveTopic()}); key.mirror != "" && metav1.GetControllerOfNoCopy(p) == nil {
		if o.strays[key] == nil {
			o.strays[key] = map[string]types.UID{}
		}
		o.strays[key][p.Name] = p.UID
	}
	// Only index 0 configures a topic. It keeps doing so while the cluster refuses one of its requests.
	accepted := meta.FindStatusCondition(p.Status.Conditions, hwv1alpha1.PartitionAccepted)
	rejected := accepted != nil && accepted.Status == metav1.ConditionFalse && accepted.Reason != hwv1alpha1.ReasonRefused
	if _, hasTopic := o.configuring[p.Status.TopicID]; p.Spec.Index == 0 && !rejected && !hasTopic {
		o.configuring[p.Status.TopicID] = p.Spec
	}
}

func (o objects) specified(topic ident.UUID) map[string]string {
	return topicplan.Configs(new(o.configuring[topic.String()]))
}

// syncChildren keeps a Partition for each partition of the mirrored topics that have no other object. pending means that
// writes remain.
func (r *Reconciler) syncChildren(ctx context.Context, s *subject, o *objects) (pending bool, err error) {
	existing, writes := map[string]types.UID{}, 0
	maps.Copy(existing, o.children[s.UID])
	for _, t := range s.topics {
		if t.Link.ReadOnly() { // Strays claim their topic, so they are deleted below, and then recreated.
			maps.Copy(existing, o.strays[mirroredTopic{s.Name, t.Name}])
		}
		if !t.Link.ReadOnly() || o.claimed[t.Name] || o.none {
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
