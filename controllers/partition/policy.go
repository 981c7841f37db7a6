package partition

import (
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

// topicMembers are Partitions that name one topic, including those that are terminating or not accepted.
type topicMembers []*hwv1alpha1.Partition

// membersOf returns the members of p's topic among all.
func membersOf(p *hwv1alpha1.Partition, all []hwv1alpha1.Partition) topicMembers {
	var members topicMembers
	for i := range all {
		if m := &all[i]; m.ReplicaSetKey() == p.ReplicaSetKey() && m.EffectiveTopic() == p.EffectiveTopic() {
			members = append(members, m)
		}
	}
	return slices.DeleteFunc(members, (*hwv1alpha1.Partition).IsView)
}

// with returns the members with p first, in place of any other version of p.
func (members topicMembers) with(p *hwv1alpha1.Partition) topicMembers {
	result := topicMembers{p}
	for _, m := range members {
		if m.UID != p.UID {
			result = append(result, m)
		}
	}
	return result
}

// specifiedPolicy is the policy in p's spec. An unset policy is Retain on index 0 and empty on other indexes.
func specifiedPolicy(p *hwv1alpha1.Partition) hwv1alpha1.DeletionPolicy {
	if p.Spec.Index > 0 && p.Spec.DeletionPolicy == nil {
		return ""
	}
	return policyOf(p)
}

// bindingPolicy is the policy that p imposes on its topic, if any. Any Partition can retain the topic, but only index 0
// can authorize its deletion.
func bindingPolicy(p *hwv1alpha1.Partition) hwv1alpha1.DeletionPolicy {
	own, inherited := specifiedPolicy(p), p.Status.InheritedDeletionPolicy
	switch {
	case own == hwv1alpha1.DeletionRetain || inherited == hwv1alpha1.DeletionRetain:
		return hwv1alpha1.DeletionRetain
	case p.Spec.Index == 0:
		return own
	}
	return inherited
}

// inheritedPolicy is what sibling must record before the deleted Partition p disappears. Retain is never overwritten.
func inheritedPolicy(p, sibling *hwv1alpha1.Partition) hwv1alpha1.DeletionPolicy {
	policy, recorded := bindingPolicy(p), sibling.Status.InheritedDeletionPolicy
	sameTopic := p.Status.TopicID != "" && p.Status.TopicID == sibling.Status.TopicID
	if policy == hwv1alpha1.DeletionRetain || recorded == "" && sameTopic {
		return policy
	}
	return recorded
}

// handsOver reports whether the deleted Partition p knows something that its siblings may lack. A policy that p has
// inherited has reached them too.
func handsOver(p *hwv1alpha1.Partition) bool {
	return !p.IsView() && (p.Spec.Index == 0 || bindingPolicy(p) != p.Status.InheritedDeletionPolicy)
}

// retainReason explains why the topic must outlive its Partitions. It is empty if the policies allow deletion.
func (members topicMembers) retainReason() string {
	authorized := false
	for _, m := range members {
		switch {
		case m.IsView():
			return "only deleting its Topic can delete it"
		case m.OwningTopic() != nil:
			return fmt.Sprintf("only deleting Topic %s can delete it", m.OwningTopic().Name)
		case specifiedPolicy(m) == hwv1alpha1.DeletionRetain:
			return fmt.Sprintf("deletionPolicy is Retain on Partition %s", m.Name)
		case m.Status.InheritedDeletionPolicy == hwv1alpha1.DeletionRetain:
			return "deletionPolicy was Retain on a Partition that was deleted earlier"
		case m.Status.Origin == hwv1alpha1.OriginAdopted && m.Status.OwnedPartitions == nil && !members.confirm(m.Status.TopicID):
			return fmt.Sprintf("Partition %s adopted it, and its deletion was not confirmed", m.Name)
		}
		authorized = authorized || bindingPolicy(m) == hwv1alpha1.DeletionDelete
	}
	if !authorized {
		return "no Partition with index 0 authorized its deletion"
	}
	return ""
}

// confirm reports whether index 0 confirms the deletion of the topic with an ID.
func (members topicMembers) confirm(topicID string) bool {
	return slices.ContainsFunc(members, func(m *hwv1alpha1.Partition) bool {
		return m.Spec.Index == 0 && topicplan.Confirms(m.Annotations, topicID)
	})
}

// awaitsConfirmation reports whether p, with the status next, requests the deletion of a topic that is not all its Partitions' own.
func (f facts) awaitsConfirmation(next *hwv1alpha1.PartitionStatus) bool {
	return f.p.Spec.Index == 0 && specifiedPolicy(f.p) == hwv1alpha1.DeletionDelete && next.OwnedPartitions == nil &&
		!f.family.members.confirm(next.TopicID)
}

// deletionRequested reports whether any member specifies or inherited Delete.
func (members topicMembers) deletionRequested() bool {
	return slices.ContainsFunc(members, func(m *hwv1alpha1.Partition) bool {
		return specifiedPolicy(m) == hwv1alpha1.DeletionDelete || m.Status.InheritedDeletionPolicy == hwv1alpha1.DeletionDelete
	})
}

// remaining returns a member that is not being deleted, or nil.
func (members topicMembers) remaining() *hwv1alpha1.Partition {
	for _, m := range members {
		if m.DeletionTimestamp.IsZero() {
			return m
		}
	}
	return nil
}

// retainReason is the topic's retainReason once p has the status next.
func (f facts) retainReason(next *hwv1alpha1.PartitionStatus) string {
	p := *f.p
	p.Status = *next
	return f.family.members.with(&p).retainReason()
}

// retainedByFirst reports whether p's index 0, which reads all Partitions of the topic, has found a reason to retain it.
func (f facts) retainedByFirst() bool {
	first := f.family.claims[0]
	return f.p.Spec.Index > 0 && first != nil && first.Status.DeletionPolicy == hwv1alpha1.DeletionRetain
}

// Retains reports whether p is a standalone Partition whose policy keeps clients from deleting its topic.
func Retains(p *hwv1alpha1.Partition) bool {
	return standalone(p) && bindingPolicy(p) == hwv1alpha1.DeletionRetain
}
