package topicplan

import (
	"hash/fnv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// unavailableAfter is how long the quorum may be away before statuses show it. An election takes a second or two, which
// thousands of objects should not report.
const unavailableAfter = 15 * time.Second

const unavailableText = "the metadata quorum has no leader or is unreachable (see the ReplicaSet)"

// QuorumLost reports whether the quorum has been away for too long to trust the ISR. Otherwise recheck is when it will have
// been, or 0. The UID of the object spreads that moment over 2 s. set may be nil.
func QuorumLost(set *resolved.ReplicaSet, state cluster.State, uid types.UID, now time.Time) (lost bool, recheck time.Duration) {
	if state.Reach == cluster.Following || state.Since.IsZero() {
		return set != nil && apiview.Hibernated(set), 0
	}
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(uid)) // never fails
	recheck = state.Since.Add(unavailableAfter + time.Duration(hash.Sum32()%2000)*time.Millisecond).Sub(now)
	return recheck <= 0, max(recheck, 0)
}

// Doubt withdraws the conditions that need a quorum. Without one, a failed replica stays in the ISR and blocks writes with
// acks=all, so the last known ISR indicates nothing about them.
func Doubt(c *report.Conditions) {
	for _, condition := range []string{hwv1alpha1.PartitionInSync, hwv1alpha1.PartitionMinISRSatisfied} {
		if c.Get(condition).Status != metav1.ConditionUnknown {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, unavailableText)
		}
	}
	c.Set(hwv1alpha1.PartitionReady, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, unavailableText+"; this status shows the last known state")
}
