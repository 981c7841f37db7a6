package status

import (
	"errors"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// withoutMetadata returns a healthy cluster with 1 Partition object, as a user without the viewer certificate sees it.
func withoutMetadata(counts *hwv1alpha1.PartitionCounts) *observed {
	o := withISR(0, 1, 2)
	o.metadata, o.metadataErr, o.rs.Status.Partitions = nil, session.ErrForbidden, counts
	return o
}

func expectText(t *testing.T, r *Report, want ...string) {
	t.Helper()
	out := text(testLayout, r)
	for _, w := range want {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), w) {
			t.Errorf("want %q in:\n%s", w, out)
		}
	}
}

func TestWithoutTheMetadataAFigureIsCompleteOrAbsent(t *testing.T) {
	complete := snapshotOf(withoutMetadata(&hwv1alpha1.PartitionCounts{Total: 1})).Report
	expectText(t, complete, "1; all in sync", "0 Unfenced Current Ready - 0 1 1/1", "1000 - Leader")

	partial := snapshotOf(withoutMetadata(&hwv1alpha1.PartitionCounts{Total: 8})).Report
	expectText(t, partial, "8; all in sync", "0 Unfenced Current Ready - 0 - -", "The tables omit")
	if n := partial.Nodes[0]; n.Leaders != nil || n.Replicas != nil || n.OutOfSync != nil {
		t.Errorf("node 0 has counts from 1 of 8 partitions: %+v", n)
	}

	uncounted := withoutMetadata(nil)
	uncounted.pods, uncounted.podsErr = nil, errors.New("forbidden")
	expectText(t, snapshotOf(uncounted).Report, "Partitions: at least 1 Operation", "0 Unfenced Current - - - -")
}

func TestWithoutTheMetadataTopicsReportTheProblemsOfPartitionsWithoutAnObject(t *testing.T) {
	for _, c := range []struct {
		condition, reason string
		health            Health
		want              string
	}{
		{hwv1alpha1.PartitionUploadsCurrent, hwv1alpha1.ReasonRecovering, Unavailable, "At least 1 partition waiting for the records in the bucket"},
		{hwv1alpha1.PartitionUploadsCurrent, hwv1alpha1.ReasonBacklog, Healthy, "Uploads behind: - t0/5 (Backlog): why"},
		{hwv1alpha1.PartitionTransactionOverdue, hwv1alpha1.ReasonTransactionHanging, Degraded, "overdue on partition t0/5 (TransactionHanging): why"},
		{hwv1alpha1.PartitionCompacted, hwv1alpha1.ReasonCompactionNoRoom, Healthy, "Compaction has a problem on partition t0/5 (CompactionNoRoom): why"},
	} {
		o := withoutMetadata(&hwv1alpha1.PartitionCounts{Total: 8})
		o.rs.Status.Bucket = &hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderS3, Bucket: "acme"}
		problems := []hwv1alpha1.PartitionProblem{{Type: c.condition, Reason: c.reason, Message: "why"}}
		// Index 0 has an object, which prevails.
		o.topics = []hwv1alpha1.Topic{{ObjectMeta: metav1.ObjectMeta{Name: "t0"}, Status: hwv1alpha1.TopicStatus{
			WorstPartitions: []hwv1alpha1.UnhealthyPartition{{Index: 0, Problems: problems}, {Index: 5, Problems: problems}},
		}}}
		r := snapshotOf(o).Report
		if expectText(t, r, c.want); r.Health != c.health {
			t.Errorf("%s: got %s, want %s", c.reason, r.Health, c.health)
		}
	}
}

func TestStatusNamesAFullTopic(t *testing.T) {
	o := withoutMetadata(&hwv1alpha1.PartitionCounts{Total: 8})
	full := hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Name: "t0"}}
	full.Status.Conditions = []metav1.Condition{{Type: hwv1alpha1.TopicFull, Status: metav1.ConditionTrue, Message: "no room"}}
	o.topics = []hwv1alpha1.Topic{full, full}
	expectText(t, snapshotOf(o).Report, "Topic t0 has no room (1 of 2 full Topics)")
}
