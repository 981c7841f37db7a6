package tenancy

import (
	"cmp"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// readOperations are those that a shared topic allows.
var readOperations = []hwv1alpha1.ACLOperation{
	hwv1alpha1.OperationRead, hwv1alpha1.OperationDescribe, hwv1alpha1.OperationDescribeConfigs,
}

// asksToRead reports whether an ACL is one that a Topic's readers may have. A prefix would also match other topics.
func asksToRead(rule hwv1alpha1.ACLRule, operation hwv1alpha1.ACLOperation) bool {
	return rule.Resource.Type == hwv1alpha1.ResourceTopic && rule.Resource.PatternType != hwv1alpha1.PatternPrefixed &&
		rule.Resource.Name != "*" && rule.Permission != hwv1alpha1.PermissionDeny && slices.Contains(readOperations, operation)
}

// TopicsRead returns the Kafka topics that a tenant's User asks to read by name, in order.
func TopicsRead(u *hwv1alpha1.User) (topics []string) {
	for _, rule := range u.Spec.ACLs {
		reads := slices.ContainsFunc(rule.Operations, func(o hwv1alpha1.ACLOperation) bool { return asksToRead(rule, o) })
		if reads && IsTenant(u) {
			topics = append(topics, rule.Resource.Name)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// ForeignTopics returns those of TopicsRead that another namespace has to share.
func (g Grant) ForeignTopics(u *hwv1alpha1.User) []string {
	return slices.DeleteFunc(TopicsRead(u), g.covers)
}

// WithShared returns a grant that also allows reading some Kafka topics. See Shares.
func (g Grant) WithShared(topics []string) Grant {
	g.shared = topics
	return g
}

// AnyOutranks reports whether one of a topic's Partitions in the ReplicaSet's namespace takes precedence over a tenant's
// Topic. Views, and those of a Mirror, manage no topic.
func AnyOutranks(partitions []hwv1alpha1.Partition) bool {
	return slices.ContainsFunc(partitions, func(p hwv1alpha1.Partition) bool { return p.OwningMirror() == nil && !p.IsView() })
}

// Shares reports whether a Kafka topic is shared with a namespace, given the objects that name it: the Topics of all
// namespaces, and the Partitions of the ReplicaSet's.
//
// Only one Topic decides, so that no duplicate can defeat a revocation: as for the topic itself, the ReplicaSet's
// namespace prevails, then the Topic that has claimed it, then the oldest. A Topic that is being deleted shares nothing.
func Shares(set *resolved.ReplicaSet, topics []*hwv1alpha1.Topic, partitions []hwv1alpha1.Partition, namespace string) bool {
	outranked := AnyOutranks(partitions)
	owners := slices.DeleteFunc(slices.Clone(topics), func(t *hwv1alpha1.Topic) bool {
		return !t.DeletionTimestamp.IsZero() || !Includes(set, t) || outranked && IsTenant(t)
	})
	if len(owners) == 0 {
		return false
	}
	rank := func(t *hwv1alpha1.Topic) (n int) {
		if IsTenant(t) {
			n += 2
		}
		if t.Status.Origin == "" {
			n++
		}
		return n
	}
	owner := slices.MinFunc(owners, func(a, b *hwv1alpha1.Topic) int {
		return cmp.Or(rank(a)-rank(b), a.CreationTimestamp.Compare(b.CreationTimestamp.Time), strings.Compare(a.Name, b.Name))
	})
	grant, granted := For(set, namespace)
	return granted && slices.ContainsFunc(owner.Spec.Readers, grant.isReader)
}
