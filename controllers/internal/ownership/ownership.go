// Package ownership decides between objects that name the same Kafka topic. The reconcilers of Topics, Partitions and
// Mirrors must agree on that.
package ownership

import (
	"cmp"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// Older orders competing objects by creation time, and by name within the same second.
func Older(a, b metav1.Object) bool {
	return cmp.Or(a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time), cmp.Compare(a.GetName(), b.GetName())) < 0
}

// Precedes orders competing Partitions. Within the same second, the one that has been accepted keeps its partition.
func Precedes(a, b *hwv1alpha1.Partition) bool {
	if a.CreationTimestamp.Equal(&b.CreationTimestamp) && WasAccepted(a) != WasAccepted(b) {
		return WasAccepted(a)
	}
	return Older(a, b)
}

// WasAccepted reports whether p has held its index. Unlike the Accepted condition, that outlasts an invalid edit.
func WasAccepted(p *hwv1alpha1.Partition) bool { return p.Status.TopicID != "" || Intends(p) }

// Pins reports whether p's assignment, and not its Topic's replication factor, decides the replicas. A tenant cannot
// pin, because that could block a scale-down.
func Pins(p *hwv1alpha1.Partition) bool { return len(p.Spec.Assignment) > 0 && !tenancy.IsTenant(p) }

// IntentAnnotation records, in the same write as the finalizer, that the partition did not exist and is to be created for
// the Partition. Its value is the Partition's UID, so it has no effect on a copy or a restored object. The first status
// supersedes it.
const IntentAnnotation = "replication.highwater.dev/create-for"

// Intends reports whether it is on record that the partition is to be created for p. Without that record, an operator
// that crashed after the request would treat the partition as adopted.
func Intends(p *hwv1alpha1.Partition) bool {
	if Unreported(p) {
		return HasIntentAnnotation(p)
	}
	return p.Status.Origin == hwv1alpha1.OriginCreated && p.Status.TopicID == ""
}

// HasIntentAnnotation reports whether p has an IntentAnnotation with its own UID. A copied annotation does not count.
func HasIntentAnnotation(p *hwv1alpha1.Partition) bool {
	uid, annotated := p.Annotations[IntentAnnotation]
	return annotated && uid == string(p.UID)
}

// Unreported reports whether p has no status yet.
func Unreported(p *hwv1alpha1.Partition) bool {
	return p.Status.ObservedGeneration == 0 && p.Status.Origin == "" && p.Status.TopicID == ""
}

// ClusterReplacedEvent reports that a topic's ReplicaSet has changed from one cluster to another.
func ClusterReplacedEvent(set, topic, from, to string) report.Event {
	return report.Event{
		Reason: hwv1alpha1.EventClusterReplaced, Warning: true, Key: from + "/" + to,
		Message: fmt.Sprintf("ReplicaSet %s now runs cluster %s, so the records of topic %s in cluster %s are gone unless its volumes were kept; "+
			"the operator creates the topic empty, or adopts it if it exists", set, to, topic, from),
	}
}
