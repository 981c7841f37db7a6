package partition

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

// driftEvents reports a plan that reverts another client's change. A change is drift if the status shows that the
// current spec was in force, and the cluster has departed from that status since.
func (f facts) driftEvents(planned topicplan.Request) []report.Event {
	before := &f.p.Status
	if before.AsOf == nil || before.ObservedGeneration != f.p.Generation || conditionStatus(before, hwv1alpha1.PartitionAccepted) != metav1.ConditionTrue {
		return nil
	}
	var message string
	switch {
	case planned.Alter != nil:
		message = topicplan.ConfigDrift(before.Config, topicplan.CommittedConfigs(f.state.Image, f.family.topic), planned.Alter)
	case planned.Move != nil && conditionStatus(before, hwv1alpha1.PartitionReassigning) != metav1.ConditionUnknown:
		if now := brokerlist.Of(f.committed().Target()); !slices.Equal(now, topicplan.MovedTo(before)) {
			message = fmt.Sprintf("reverting a reassignment to brokers %s that contradicts the spec, to brokers %s; change assignment or replicationFactor instead",
				brokerlist.Text(now), brokerlist.Text(planned.Move.Replicas))
		}
	}
	if message == "" {
		return nil
	}
	return []report.Event{topicplan.DriftEvent(before.TopicID, before.AsOf, message)}
}
