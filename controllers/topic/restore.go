package topic

import (
	"cmp"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
)

// restoreOrigin returns the source of the Kafka topic, if that was restored for t.
func (o observed) restoreOrigin() (marks.Origin, bool) {
	topic := o.kafkaTopic()
	if topic == nil || o.vanished() {
		return marks.Origin{}, false
	}
	origin, restored := marks.OriginOf(o.state.Image, topic.ID)
	if undo, undone := o.undo(); undone {
		origin, restored = originOfUndo(undo), true
	}
	// A Topic that was itself restored with its status has another UID.
	return origin, restored && (origin.Requester == string(o.t.UID) || o.t.Status.TopicID != "" && o.t.Status.Restore != nil)
}

func (o observed) restoredForTopic() bool {
	_, own := o.restoreOrigin()
	return own
}

func restoreCompleted(t *hwv1alpha1.Topic) bool {
	return t.Status.Restore != nil && t.Status.Restore.CompletedAt != nil
}

// wantsRestore reports whether t may get its Kafka topic only from a backup. It may adopt the one that it had restored in
// a replaced cluster; see startOver.
func (o observed) wantsRestore() bool {
	t := o.t
	return t.Spec.Restore != nil && t.Status.TopicID == "" && (!restoreCompleted(t) || o.state.Image != nil && o.kafkaTopic() == nil)
}

// restoring reports whether the controller still rejects more partitions.
func (o observed) restoring() bool {
	if o.state.Image == nil {
		return false
	}
	_, marked := marks.RestoreOf(o.state.Image, o.t.EffectiveTopic())
	return marked
}

// judgeRestore returns why a restore cannot begin.
func (o observed) judgeRestore() rejection {
	if !o.wantsRestore() || o.restoredForTopic() {
		return rejection{}
	}
	t, bucket := o.t, specs.Bucket(o.set)
	if err := o.grant().CheckRestore(t.Spec.Restore); err != nil {
		return reject(hwv1alpha1.ReasonOutsideGrant, "%v", err)
	}
	stored := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicAccepted)
	existed := stored != nil && stored.Reason == hwv1alpha1.ReasonTopicExists && t.Status.Topic == t.EffectiveTopic()
	source := o.restoreSource()
	byNameOnly := source.Topic == t.EffectiveTopic() && source.AtMs == 0 && source.Prefix == ""
	switch {
	case topicname.IsInternal(source.Topic) || source.Topic == ident.MetadataTopic:
		return reject(hwv1alpha1.ReasonInvalidSpec, "spec.restore.topic names the internal topic %s: name another, and set spec.restore.groups for its group offsets", source.Topic)
	case tenancy.IsTenant(t) && !isTopicID(source.Topic) && o.grant().CheckTopicName(source.Topic) != nil:
		return reject(hwv1alpha1.ReasonOutsideGrant, "spec.restore.topic names %s, which lacks this namespace's prefix: name a topic that has it", source.Topic)
	case o.kafkaTopic() != nil:
		return reject(hwv1alpha1.ReasonTopicExists,
			"topic %s exists, and a restore never overwrites a topic: remove spec.restore to adopt it, or set another spec.topic and name the "+
				"source in spec.restore.topic. If a client has recreated it, %s, then stop the clients and delete the new topic",
			t.EffectiveTopic(), o.selectionAdvice())
	case o.state.Image == nil && existed && (byNameOnly || stored.ObservedGeneration == t.Generation):
		return rejection{reason: stored.Reason, message: stored.Message}
	case existed && byNameOnly:
		// The name alone would select the topic that was in the way, which is now the last one that had it.
		return reject(hwv1alpha1.ReasonTopicExists,
			"the topic %s that blocked this restore has been deleted, and may not be the one to restore: %s", t.EffectiveTopic(), o.selectionAdvice())
	case bucket == nil && (t.Spec.Restore.From != nil || !o.hasDeletedSource()):
		return reject(hwv1alpha1.ReasonRefused, "ReplicaSet %s has no bucket to restore from, and keeps no such deleted topic %s: "+
			"correct spec.restore, or remove it for an empty topic", o.set.Name, source.Topic)
	case source.Bucket != "" && bucket.Provider == hwv1alpha1.ProviderDirectory:
		return reject(hwv1alpha1.ReasonInvalidSpec, "the nodes mount only their own PVC for the provider Directory: remove spec.restore.from.bucket, and copy the backup to another prefix there")
	}
	return rejection{}
}

// isTopicID reports whether spec.restore.topic may be an id. The active controller then checks the tenant's prefix.
func isTopicID(source string) bool {
	_, err := ident.ParseUUID(source)
	return err == nil
}

// restoreSource requires spec.restore. It omits a location that is the cluster's own, whose restore points a request holds.
func (o observed) restoreSource() marks.TopicSource {
	t, spec := o.t, o.t.Spec.Restore
	source := marks.TopicSource{Requester: string(t.UID), Topic: cmp.Or(spec.Topic, t.EffectiveTopic())}
	if tenancy.IsTenant(t) {
		source.Tenant = t.Namespace
	}
	if spec.At != nil {
		source.AtMs = max(spec.At.UnixMilli(), time.Second.Milliseconds()) // 0 would select the newest point.
	}
	if own, from := specs.Bucket(o.set), spec.From; own != nil && from != nil {
		if from.Bucket != own.Bucket {
			source.Bucket = string(from.Bucket)
		}
		if source.Bucket != "" || from.Prefix != own.Prefix {
			source.Prefix = string(from.Prefix)
		}
	}
	return source
}

// restoreRequest is the request for an accepted spec.
func (o observed) restoreRequest() marks.TopicRestore {
	d := o.desired()
	return marks.TopicRestore{
		TopicSource: o.restoreSource(), Name: d.Name, MaxPartitions: d.Partitions,
		ReplicationFactor: int16(d.Factor), Configs: d.Configs, //nolint:gosec // the schema allows 32
	}
}

// storedRequest returns t's request in the metadata.
func (o observed) storedRequest() (marks.TopicRestore, bool) {
	if o.state.Image == nil {
		return marks.TopicRestore{}, false
	}
	stored, found := marks.TopicRestoreOf(o.state.Image, o.t.EffectiveTopic())
	return stored, found && stored.Requester == string(o.t.UID)
}

// planRestore keeps the request equal to the spec while the topic does not exist.
func (o observed) planRestore() request {
	wanted := o.restoreRequest()
	if stored, found := o.storedRequest(); found && (stored.Begun() || stored.SameRequest(wanted)) {
		return request{}
	}
	return request{restore: &wanted}
}

// requestObsolete reports whether t's request is to be removed. One that has begun holds its restore point until the stored
// status has the completion, even if the spec is rejected or no longer has the restore.
func (o observed) requestObsolete(rejected rejection) bool {
	switch stored, found := o.storedRequest(); {
	case !found || !o.reachable():
		return false
	case stored.Begun():
		return restoreCompleted(o.t) || !o.restoredForTopic()
	}
	return rejected.reason != "" || !o.wantsRestore()
}

// mayHaveRequest is for a deleted Topic, whose last request may be newer than the metadata. One that has begun does not
// count, because a retained topic still reads its restore point. The controller removes that request with the topic, and
// the ReplicaSet's reconciler once the restore has ended.
func (o observed) mayHaveRequest() bool {
	t := o.t
	if o.state.Image != nil {
		if stored, found := marks.TopicRestoreOf(o.state.Image, t.EffectiveTopic()); found {
			return stored.Requester == string(t.UID) && !stored.Begun()
		}
	}
	return t.Spec.Restore != nil && t.Status.Origin == hwv1alpha1.OriginCreated && t.Status.TopicID == ""
}
