package partition

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// tieringConfigs converts spec.tiering. It always sets remote.log.delete.on.disable, so that a value which an adopted topic
// already has cannot turn the removal of the field into a deletion.
func tieringConfigs(t *hwv1alpha1.Tiering) map[string]string {
	if t == nil {
		return nil
	}
	deletes := t.Mode == hwv1alpha1.TieringDeleteRemoteData
	configs := map[string]string{
		topicconfig.RemoteStorageEnable:      strconv.FormatBool(!deletes),
		topicconfig.RemoteLogDeleteOnDisable: strconv.FormatBool(deletes),
		topicconfig.RemoteLogCopyDisable:     strconv.FormatBool(t.Mode == hwv1alpha1.TieringReadOnly),
	}
	if local := t.LocalRetention; local != nil && local.Time != nil {
		if d, err := local.Time.Parse(); err == nil {
			configs[topicconfig.LocalRetentionMs] = strconv.FormatInt(d.Milliseconds(), 10)
		}
	}
	if local := t.LocalRetention; local != nil && local.Size != nil {
		configs[topicconfig.LocalRetentionBytes] = strconv.FormatInt(local.Size.Value(), 10)
	}
	return configs
}

// withoutInheritedLimits drops each local retention whose total comes from the cluster's defaults, which only the controller
// can compare it with.
func withoutInheritedLimits(configs map[string]string) map[string]string {
	own := maps.Clone(configs)
	for local, total := range map[string]string{topicconfig.LocalRetentionMs: topicconfig.RetentionMs, topicconfig.LocalRetentionBytes: topicconfig.RetentionBytes} {
		if _, set := own[total]; !set {
			delete(own, local)
		}
	}
	return own
}

var errUntiering = errors.New("the topic is tiered, and this spec would delete the records that are only in the bucket: " +
	"set spec.tiering to {} to keep it tiered, or its mode to ReadOnly to stop uploads, or to DeleteRemoteData to delete them")

// deletesRemoteData reports whether a change sets remote.storage.enable=false without the spec's consent to the deletion.
// The controller would also accept a consent that another client has left on the topic.
func (f family) deletesRemoteData(change *alteration, image *metadata.Image) bool {
	value, sets := change.set[topicconfig.RemoteStorageEnable]
	return sets && !topicconfig.IsTrue(value) && apiview.Tiered(image, f.topic) &&
		!topicconfig.IsTrue(f.settings.configs[topicconfig.RemoteLogDeleteOnDisable])
}

// setUploadsCurrent shows the leader's report, and keeps the previous one until a new leader has reported. Nothing is
// uploaded without a leader, so only a problem is kept then. partition is nil if none is committed, or the metadata has not
// been read yet.
func setUploadsCurrent(c *report.Conditions, f facts, partition *metadata.Partition) {
	const condition = hwv1alpha1.PartitionUploadsCurrent
	c.Omit(condition)
	if f.state.Image == nil && f.verdict.reason != hwv1alpha1.ReasonReplicaSetNotFound {
		c.Keep(condition)
	}
	if partition == nil {
		return
	}
	entry, reported := f.told.Tiering(partition.Leader).Of(f.key(), partition)
	uploaded := f.backedUp || apiview.Tiered(f.state.Image, f.family.topic)
	switch {
	case !reported && uploaded:
		if partition.Leader >= 0 || meta.IsStatusConditionFalse(f.p.Status.Conditions, condition) {
			c.Keep(condition)
		}
	case entry.Behind != nil:
		reason, prefix, text := entry.Behind.Reason, fmt.Sprintf("broker %d: ", partition.Leader), entry.Behind.Message
		if tenancy.IsTenant(f.p) {
			text = tenants.TieringText(*entry.Behind)
		}
		if !slices.Contains(hwv1alpha1.ConditionTable, hwv1alpha1.ConditionRow{Kind: hwv1alpha1.KindPartition, Type: condition, Status: metav1.ConditionFalse, Reason: reason}) {
			reason, text = hwv1alpha1.ReasonBacklog, reason+": "+text // A later release has chosen it.
		}
		// The details change with most reports, and an outage affects thousands of Partitions.
		if before := meta.FindStatusCondition(f.p.Status.Conditions, condition); before != nil && before.Reason == reason && strings.HasPrefix(before.Message, prefix) {
			c.Keep(condition)
		} else {
			c.Set(condition, metav1.ConditionFalse, reason, prefix+text)
		}
	case uploaded:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonUpToDate, "no upload is overdue")
	}
}

// withoutUploadEvent are the reasons that the ReplicaSet or the election has announced already.
var withoutUploadEvent = []string{
	hwv1alpha1.ReasonStoreUnreachable, hwv1alpha1.ReasonAccessDenied, hwv1alpha1.ReasonForeignBucket, hwv1alpha1.ReasonConditionalWritesIgnored,
	hwv1alpha1.ReasonBucketAhead, hwv1alpha1.ReasonRecovering,
}

// uploadsEvent has the same key as compactionEvent.
func uploadsEvent(before, after *hwv1alpha1.PartitionStatus, resourceVersion string, add eventAdder) {
	was := meta.FindStatusCondition(before.Conditions, hwv1alpha1.PartitionUploadsCurrent)
	is := meta.FindStatusCondition(after.Conditions, hwv1alpha1.PartitionUploadsCurrent)
	if is != nil && is.Status == metav1.ConditionFalse && (was == nil || was.Reason != is.Reason) && !slices.Contains(withoutUploadEvent, is.Reason) {
		add(hwv1alpha1.EventUploadsBehind, true, resourceVersion+"/"+is.Reason, "%s: %s", is.Reason, is.Message)
	}
}
