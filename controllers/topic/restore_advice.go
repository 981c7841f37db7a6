package topic

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
)

// deletedElsewhere rejects a Topic whose Kafka topic was deleted. The remedy that keeps the most records comes first.
func (o observed) deletedElsewhere() rejection {
	const reason = hwv1alpha1.ReasonTopicDeletedElsewhere
	t := o.t
	if o.state.Image == nil { // The status has this reason.
		return reject(reason, "%s", meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicAccepted).Message)
	}
	var remedies []string
	id, _ := ident.ParseUUID(t.Status.TopicID)
	if deleted, kept := deletedtopic.Find(o.state.Image, t.EffectiveTopic(), id); kept && o.mayHaveReplicas(deleted) {
		remedies = append(remedies, fmt.Sprintf("with spec.restore: {topic: %q} to undo the deletion until %s",
			deleted.ID, deleted.DeletedAt().Add(brokerconfig.DeletionGraceOf(o.state.Image)).Format(time.RFC3339)))
	}
	if o.set.Spec.TieredStorage.BackupKeep() > 0 {
		remedies = append(remedies, fmt.Sprintf("with spec.restore.at to restore it from the last restore point that has this id (see %s)", o.listCommand()))
	}
	remedies = append(remedies, "without spec.restore to start with an empty topic")
	return reject(reason, "topic %s with id %s no longer exists and is not recreated automatically: delete this Topic, and re-apply it %s",
		t.EffectiveTopic(), t.Status.TopicID, strings.Join(remedies, ", or "))
}

// selectionAdvice explains how to select among the topics that had the Topic's name.
func (o observed) selectionAdvice() string {
	var deleted []string
	if o.state.Image != nil {
		for _, d := range slices.Backward(deletedtopic.Named(o.state.Image, o.t.EffectiveTopic())) {
			if (!tenancy.IsTenant(o.t) || d.VisibleTo(o.t.Namespace)) && o.mayHaveReplicas(d) {
				deleted = append(deleted, fmt.Sprintf("%s (deleted at %s)", d.ID, d.DeletedAt().Format(time.RFC3339)))
			}
		}
	}
	var ways []string
	if len(deleted) > 0 {
		ways = append(ways, "set spec.restore.topic to the id of the right deleted topic: "+abbreviate(deleted))
	}
	if o.set.Spec.TieredStorage != nil {
		ways = append(ways, fmt.Sprintf("set spec.restore.at to a restore point that has the right topic (see %s)", o.listCommand()))
	}
	return cmp.Or(strings.Join(ways, ", or "), "set spec.restore.topic to an id from kubectl highwater backup deleted "+o.set.Name)
}

// mayHaveReplicas is also true just after a deletion, when the brokers have yet to report.
func (o observed) mayHaveReplicas(deleted deletedtopic.Topic) bool {
	held := deleted.Held(o.state.Image)
	return !held.Empty() || len(held.Needed) > 0
}

func (o observed) listCommand() string {
	return fmt.Sprintf("kubectl highwater backup list %s --topic %s", o.set.Name, o.t.EffectiveTopic())
}
