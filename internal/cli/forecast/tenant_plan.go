package forecast

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/kafka/visible"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// NotChecked is the reason of a blocker for an object that the caller may not plan. Such a change may well succeed, but
// must not look as if it had been checked.
const NotChecked = "NotChecked"

// Unchecked is the plan for a tenant's objects if the brokers cannot be queried.
func Unchecked(key client.ObjectKey, cause error) *Plan {
	plan := newRecorder(key.Namespace, key.Name).finish(nil)
	plan.Blockers = append(plan.Blockers, Notice{
		Object: hwv1alpha1.KindReplicaSet + "/" + key.Name, Reason: NotChecked,
		Message: fmt.Sprintf("you may not read it, and the brokers cannot report its grant: %v", cause),
	})
	return plan
}

// UncheckedSharing returns a blocker for each topic of another namespace that a tenant's User begins to read. Only the
// topic's owner can see whether it is shared.
func UncheckedSharing(users []UserChange) (blockers []Notice) {
	for _, change := range users {
		for _, topic := range change.Unverified {
			if u := change.Before; u == nil || !slices.Contains(tenancy.TopicsRead(u), topic) || !meta.IsStatusConditionTrue(u.Status.Conditions, hwv1alpha1.UserAccepted) {
				blockers = append(blockers, Notice{
					Object: idOf(change.After, tenancy.Name(change.After)), Reason: NotChecked,
					Message: fmt.Sprintf("you cannot see whether the Topic of %s lists this namespace in spec.readers; confirm that with its owner", topic),
				})
			}
		}
	}
	return blockers
}

// TenantChange is Change for a tenant, who sees only its grant and part of the metadata. in.ReplicaSet has the disclosed
// spec, in.Observed only the Image, and in.Existing the tenant's Topics and Partitions.
func TenantChange(ctx context.Context, in Input, seen visible.Metadata) (*Plan, error) {
	var unchecked []Notice
	in.Applied = slices.DeleteFunc(slices.Clone(in.Applied), func(object client.Object) bool {
		obstacle := obstacleToPlan(in, seen, object)
		if obstacle != "" && pending(object) {
			unchecked = append(unchecked, Notice{Object: idOf(object, object.GetName()), Reason: NotChecked, Message: obstacle})
		}
		return obstacle != ""
	})
	in, err := withStandIns(in, seen)
	if err != nil {
		return nil, err
	}
	s, err := run(ctx, in)
	if err != nil {
		return nil, fmt.Errorf("plan for ReplicaSet %s: %w", in.ReplicaSet.Name, err)
	}
	s.reportBlockers(in.Applied)
	s.reportPartitionObjects(in.Existing)
	plan := s.rec.finish(s.kafka.copiedBytes)
	plan.Losses, plan.Blockers = s.losses(in), append(plan.Blockers, unchecked...)
	if len(plan.Steps) > 0 {
		s.rec.assume("no object in namespace %s manages these topics: a tenant cannot see that", in.ReplicaSet.Namespace)
	}
	if len(plan.Moves) > 0 {
		s.rec.assume("the other topics, which a tenant cannot see, do not lead to other brokers")
	}
	if seen.Tenant.HiddenPartitions > 0 {
		for _, name := range plan.Targets(CreateTopic) {
			plan.Blockers = append(plan.Blockers, Notice{Object: "topic " + name, Reason: NotChecked, Message: fmt.Sprintf(
				"it may exist, and would then be adopted, because %s may not Describe all topics; allow that, or pass another --user", seen.Principal)})
		}
	}
	return plan, nil
}

// obstacleToPlan returns why the visible metadata is not enough to plan a Topic or Partition, or "".
func obstacleToPlan(in Input, seen visible.Metadata, object client.Object) string {
	_, name, _ := topicOf(object)
	if grant, _ := tenancy.For(omission.InForce(in.ReplicaSet), object.GetNamespace()); grant.CheckTopicName(name) != nil {
		return "" // The reconciler rejects it by its name.
	}
	_, isVisible := in.Observed.Image.Topic(name)
	t, isTopic := object.(*hwv1alpha1.Topic)
	switch managed := managingTopic(in.Existing, name) != nil; {
	case !isVisible && seen.Tenant.HiddenPartitions > 0 && (managed || !isTopic):
		return fmt.Sprintf("%s may not Describe topic %s; allow that, or pass another --user", seen.Principal, name)
	case isTopic && !managed && slices.Contains(seen.WithoutConfigs, name):
		return fmt.Sprintf("it would adopt topic %s, on which %s lacks DescribeConfigs; allow that, or pass another --user", name, seen.Principal)
	case isTopic && !managed && t.Spec.Restore != nil:
		return "only the cluster's administrator can plan a restore"
	case mirrorlink.Of(in.Observed.Image, name).ReadOnly():
		return "a Mirror copies the topic, so only the cluster's administrator can plan it"
	}
	return ""
}

// managingTopic returns the Topic that has created or adopted a Kafka topic, or nil.
func managingTopic(objects []client.Object, name string) *hwv1alpha1.Topic {
	for _, object := range objects {
		if t, is := object.(*hwv1alpha1.Topic); is && t.EffectiveTopic() == name && t.Status.TopicID != "" {
			return t
		}
	}
	return nil
}

// withStandIns adds what the reconcilers need and a tenant cannot read: a quorum, the brokers' volumes, the hidden configs
// as the Topics report them, and a topic with the hidden partitions.
func withStandIns(in Input, seen visible.Metadata) (Input, error) {
	rs, image := in.ReplicaSet.DeepCopy(), in.Observed.Image
	rs.Status.ClusterID, rs.Status.ClientAccess = seen.ClusterID.String(), rs.Spec.ClientAccess
	in.ReplicaSet, in.Existing, in.topicsOnly = rs, slices.Clone(in.Existing), true
	var anyBroker ident.NodeID
	for broker := range image.Brokers() {
		anyBroker, rs.Spec.Replicas = broker.ID, max(rs.Spec.Replicas, int32(broker.ID)+1)
		in.Existing = append(in.Existing, &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: rs.Namespace, Name: specs.ClaimName(rs, int32(broker.ID))}})
	}
	in.Observed.Quorum = cluster.QuorumState{Leader: anyBroker, Voters: []cluster.ReplicaState{{Voter: cluster.Voter{ID: anyBroker}}}}

	var records []metadata.Record
	for _, object := range in.Existing {
		if t, is := object.(*hwv1alpha1.Topic); is && slices.Contains(seen.WithoutConfigs, t.EffectiveTopic()) {
			for name, value := range t.Status.Config {
				records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: t.EffectiveTopic(), Name: name, Value: &value})
			}
		}
	}
	if n := seen.Tenant.HiddenPartitions; n > 0 {
		hidden, on := &metadata.TopicRecord{Name: tenancy.Tenants(omission.InForce(rs))[0].Prefix + "(hidden)", TopicID: ident.UUID{15: 0xff}}, []ident.NodeID{anyBroker}
		records = append(records, hidden)
		for index := range int32(n) {
			records = append(records, &metadata.PartitionRecord{TopicID: hidden.TopicID, PartitionID: index, Replicas: on, ISR: on, Leader: anyBroker})
		}
	}
	delta := metadata.NewDelta(image)
	for _, record := range records {
		if err := delta.Replay(record); err != nil {
			return in, fmt.Errorf("complete the visible metadata: %w", err)
		}
	}
	in.Observed.Image = delta.Image(image.Position())
	return in, nil
}
