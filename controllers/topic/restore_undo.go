package topic

import (
	"fmt"
	"slices"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// undo returns the undone deletion that the Kafka topic results from.
func (o observed) undo() (deletedtopic.Undo, bool) {
	if topic := o.kafkaTopic(); topic != nil {
		return deletedtopic.UndoOf(o.state.Image, topic.ID)
	}
	return deletedtopic.Undo{}, false
}

// originOfUndo describes an undo as a restore from the moment of the deletion. The groups' offsets return by themselves.
func originOfUndo(undo deletedtopic.Undo) marks.Origin {
	origin := marks.Origin{Requester: undo.Requester, Topic: undo.Name, Source: marks.RestoreSource{AtMs: undo.DeletedAtMs}}
	if len(undo.Losses) == 0 {
		origin.Source.RecoveryPointMs = undo.DeletedAtMs
	}
	return origin
}

// undoWork returns the zero value once every partition of an undone deletion serves all its records.
func (o observed) undoWork() report.RestoreFinding {
	topic := o.kafkaTopic()
	topics := report.RestoredTopics{
		Kind: hwv1alpha1.KindTopic, Tenant: tenancy.IsTenant(o.t), Image: o.state.Image, Sorted: []*metadata.Topic{topic}, Report: o.report,
	}
	for index, p := range topic.Partitions() {
		if p.Leader == ident.NoNode || p.RecoveryState == metadata.Recovering {
			if found := topics.Remaining(report.RestoreFinding{}); found.Reason == hwv1alpha1.ReasonBackupInvalid {
				return found
			}
			return report.RestoreFindingf(hwv1alpha1.ReasonRecovering, "waiting for the leader of partition %s-%d", topic.Name, index)
		}
		if dir, _ := p.Directory(p.Leader); dir == ident.LostDirectory {
			return report.RestoreFindingf(hwv1alpha1.ReasonRecovering, "the kept replicas of partition %s-%d have corrupt records and are repairing each other; "+
				"the condition Intact names any offsets that none of them has", topic.Name, index)
		}
	}
	return report.RestoreFinding{}
}

// undoText describes a completed undo. It names the other deleted topics of that name, in case one of them was meant.
func (o observed) undoText(undo deletedtopic.Undo) string {
	text := fmt.Sprintf("undid the deletion of topic %s at %s", undo.Name, timeOf(undo.DeletedAtMs).UTC().Format(time.RFC3339))
	var others []string
	for _, deleted := range slices.Backward(deletedtopic.Named(o.state.Image, undo.Name)) {
		if !tenancy.IsTenant(o.t) || deleted.VisibleTo(o.t.Namespace) {
			others = append(others, fmt.Sprintf("%s (%s)", deleted.ID, deleted.DeletedAt().Format(time.RFC3339)))
		}
	}
	if len(others) > 0 {
		text += "; other deleted topics had that name too, and spec.restore.topic selects one by its id: " + abbreviate(others)
	}
	return text
}

// hasDeletedSource reports whether the brokers may keep the deleted topic that spec.restore asks for. While the metadata
// is unknown, the stored verdict holds.
func (o observed) hasDeletedSource() bool {
	if o.state.Image == nil {
		return acceptedReason(o.t) != hwv1alpha1.ReasonRefused
	}
	_, found := deletedtopic.Select(o.state.Image, o.restoreSource())
	return found
}
