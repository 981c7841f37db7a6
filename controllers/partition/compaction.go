package partition

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// compactionReasons are the reasons of Compacted=False, most severe first. Brokers report them under the same names.
var compactionReasons = []string{
	hwv1alpha1.ReasonCompactionFailed, hwv1alpha1.ReasonCompactionNoRoom,
	hwv1alpha1.ReasonCompactionOverdue, hwv1alpha1.ReasonTombstonesHeld,
}

// setCompacted shows the most severe problem of any replica; of equal ones, that of the lowest broker ID. partition is nil
// if none is committed, or the metadata has not been read yet.
func setCompacted(c *report.Conditions, f facts, partition *metadata.Partition) {
	const condition = hwv1alpha1.PartitionCompacted
	if f.state.Image == nil && f.verdict.reason != hwv1alpha1.ReasonReplicaSetNotFound && c.Keep(condition) {
		return
	}
	if partition == nil || !isCompacted(f.state.Image, f.family.topic) {
		c.Omit(condition)
		return
	}
	c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonNoCompactionProblem, "no broker reports a compaction problem")
	worst := len(compactionReasons)
	for _, id := range slices.Sorted(slices.Values(partition.Replicas)) {
		if shown, found := shownCompaction(f, id); found {
			f.told.RestoreCompaction(id, shown)
		}
		problem, found := f.told.Compaction(f.key(), id)
		severity := slices.Index(compactionReasons, problem.Reason) // -1 for a reason of a newer broker
		if problem.Reason == hwv1alpha1.ReasonTombstonesHeld && id != partition.Leader {
			continue // a former leader that is down cannot withdraw its report
		}
		if found && severity >= 0 && severity < worst && slices.Contains(partition.Replicas, problem.Replica) {
			worst = severity
			c.Set(condition, metav1.ConditionFalse, problem.Reason, compactionPrefix(id)+problem.Message)
		}
	}
}

func isCompacted(image *metadata.Image, topic string) bool {
	values, _ := topicconfig.Defaults{}.Values(topicconfig.In(image, topic)) // An invalid value counts as unset.
	return values.Compact
}

// compactionPrefix starts the message of Compacted=False. It is the only record of the broker that survives a restart of
// the operator.
func compactionPrefix(id ident.NodeID) string { return fmt.Sprintf("broker %d: ", id) }

// shownCompaction returns the problem in the current status, if this broker reported it.
func shownCompaction(f facts, id ident.NodeID) (nodeapi.CompactionProblem, bool) {
	c := meta.FindStatusCondition(f.p.Status.Conditions, hwv1alpha1.PartitionCompacted)
	if c == nil || c.Status != metav1.ConditionFalse {
		return nodeapi.CompactionProblem{}, false
	}
	message, found := strings.CutPrefix(c.Message, compactionPrefix(id))
	key := f.key()
	return nodeapi.CompactionProblem{TopicID: key.Topic, Index: key.Index, Reason: c.Reason, Replica: id, Message: message}, found
}

// compactionEvent warns when Compacted becomes False or changes its reason. No epoch marks that change, so the event's key
// is the version of the object that has the status before.
func compactionEvent(before, after *hwv1alpha1.PartitionStatus, resourceVersion string, add eventAdder) {
	was := meta.FindStatusCondition(before.Conditions, hwv1alpha1.PartitionCompacted)
	is := meta.FindStatusCondition(after.Conditions, hwv1alpha1.PartitionCompacted)
	if is != nil && is.Status == metav1.ConditionFalse && (was == nil || was.Reason != is.Reason) {
		add(hwv1alpha1.EventCompactionProblem, true, resourceVersion+"/"+is.Reason, "%s: %s", is.Reason, is.Message)
	}
}
