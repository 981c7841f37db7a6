package partition

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// family holds the Partitions of one topic that siblings has selected. Each reconciliation builds it without I/O.
type family struct {
	topic   string
	members topicMembers
	// claims are, by index, the Partitions that speak for it.
	claims map[int32]*hwv1alpha1.Partition
	// outbid are the Partitions that came too late, and who was there first.
	outbid map[types.UID]*hwv1alpha1.Partition
	// made is the topic in the committed metadata, nil when there is none or it is not known.
	made *metadata.Topic
	// settings of the topic.
	settings settings
	// set is the ReplicaSet, whose defaults apply to the configs that the topic does not set. It may be nil.
	set *resolved.ReplicaSet
	// now decides whether the retention of a promoted topic has started.
	now time.Time
	// owner is the Topic that has claimed the Kafka topic, or nil.
	owner *hwv1alpha1.Topic
}

// verdict is what Accepted says. The zero verdict accepts.
type verdict struct {
	reason  string
	message string
}

func (v verdict) accepted() bool { return v.reason == "" }

func deny(reason, format string, args ...any) verdict {
	return verdict{reason, fmt.Sprintf(format, args...)}
}

// newFamily collects the Partitions of a topic. image is nil when the metadata is not known.
func newFamily(topic string, all []hwv1alpha1.Partition, image *metadata.Image) family {
	f := family{topic: topic}
	for i := range all {
		if p := &all[i]; p.EffectiveTopic() == topic {
			f.members = append(f.members, p)
		}
	}
	if image != nil {
		f.made, _ = image.Topic(topic)
	}
	f.resolveClaims()
	return f
}

// resolveClaims assigns each index to its oldest Partition. Terminating and displaced Partitions claim nothing.
func (f *family) resolveClaims() {
	f.claims, f.outbid, f.settings = map[int32]*hwv1alpha1.Partition{}, map[types.UID]*hwv1alpha1.Partition{}, settings{}
	claimants := slices.DeleteFunc(slices.Clone(f.members), func(p *hwv1alpha1.Partition) bool {
		return !p.DeletionTimestamp.IsZero() || f.displaced(p) || f.yields(p)
	})
	for _, p := range claimants {
		if holder, taken := f.claims[p.Spec.Index]; !taken || outbids(p, holder) {
			f.claims[p.Spec.Index] = p
		}
	}
	for _, p := range claimants {
		if holder := f.claims[p.Spec.Index]; holder.UID != p.UID {
			f.outbid[p.UID] = holder
		}
	}
	if authority := f.claims[0]; authority != nil {
		f.settings = settingsOf(authority)
	}
}

// offline judges what can be judged without the cluster's metadata.
func (f family) offline(p *hwv1alpha1.Partition) verdict {
	if p.IsView() {
		if v := f.judgeView(p); !v.accepted() {
			return v
		}
	}
	if f.displaced(p) {
		return deny(hwv1alpha1.ReasonAlreadyClaimed,
			"Topic %s manages topic %s: delete this Partition and change the Topic "+
				"instead, or recreate it with managedBy: Topic", f.owner.Name, f.topic)
	}
	if holder, outbid := f.outbid[p.UID]; outbid {
		return deny(hwv1alpha1.ReasonAlreadyClaimed,
			"Partition %s already manages index %d of topic %s: delete one of the two objects",
			holder.Name, p.Spec.Index, f.topic)
	}
	if err := cmp.Or(salvage.Problem(p), topicplan.Validate(&p.Spec)); err != nil {
		return deny(hwv1alpha1.ReasonInvalidSpec, "%v", err)
	}
	if p.OwningTopic() != nil || p.IsView() {
		return f.judgePin(p)
	}
	if authority := f.claims[0]; authority != nil && p.Spec.Index > 0 {
		if field, differs := f.settings.disagreement(p); differs {
			return deny(hwv1alpha1.ReasonConflictingConfig,
				"%s differs from Partition %s, which configures topic %s as index 0: set the same value or omit it", field, authority.Name, f.topic)
		}
	}
	return verdict{}
}

// judge says whether p speaks for its partition and the partition is, or can be made, as p says.
func (f family) judge(p *hwv1alpha1.Partition, image *metadata.Image) verdict {
	if v := f.offline(p); !v.accepted() {
		return v
	}
	if f.vanished(p, image) && f.includes(p) {
		return deny(hwv1alpha1.ReasonTopicDeletedElsewhere, "topic %s no longer exists; see Topic %s", f.topic, f.owner.Name)
	}
	if f.vanished(p, image) {
		return deny(hwv1alpha1.ReasonTopicDeletedElsewhere,
			"topic %s with id %s no longer exists and is not recreated automatically: "+
				"to get its records back, replace its Partitions by a Topic with spec.restore; for an empty topic, delete and re-apply this Partition",
			f.topic, p.Status.TopicID)
	}
	if f.partition(p.Spec.Index) == nil && standalone(p) {
		return f.judgeMissing(p, image)
	}
	return verdict{}
}

// judgeMissing is for a partition that does not exist: it can be created if all lower ones exist or can be. It checks the
// index before p, whose status covers the lower ones, and then the first missing one, which that status may not show yet.
func (f family) judgeMissing(p *hwv1alpha1.Partition, image *metadata.Image) verdict {
	const reason = hwv1alpha1.ReasonWaitingForLowerIndex
	first := f.count()
	if p.Spec.Index <= first {
		return verdict{}
	}
	for _, index := range []int32{p.Spec.Index - 1, first} {
		switch lower := f.claims[index]; {
		case lower == nil:
			return deny(reason, "topic %s has no Partition for index %d: indexes must be contiguous", f.topic, index)
		case !f.offline(lower).accepted() || f.vanished(lower, image):
			return deny(reason, "index %d of topic %s, Partition %s, is not accepted: indexes must be contiguous", index, f.topic, lower.Name)
		case index > first && reportedGap(lower) != "":
			return verdict{reason, reportedGap(lower)}
		}
	}
	return verdict{}
}

// reportedGap returns the message of a Partition that waits for a lower index, or "".
func reportedGap(p *hwv1alpha1.Partition) string {
	if c := meta.FindStatusCondition(p.Status.Conditions, hwv1alpha1.PartitionAccepted); c != nil && c.Reason == hwv1alpha1.ReasonWaitingForLowerIndex {
		return c.Message
	}
	return ""
}

// vanished says whether the topic that p once had is no more. One of the same name with another id is another topic.
func (f family) vanished(p *hwv1alpha1.Partition, image *metadata.Image) bool {
	id := p.Status.TopicID
	if f.includes(p) {
		id = f.owner.Status.TopicID
	}
	if id == "" || image == nil {
		return false
	}
	return f.made == nil || f.made.ID.String() != id
}

// partition returns a partition that exists, or nil.
func (f family) partition(index int32) *metadata.Partition {
	if f.made == nil {
		return nil
	}
	partition, found := f.made.Partition(index)
	if !found {
		return nil
	}
	return partition
}

// count is the number of partitions that exist.
func (f family) count() int32 {
	if f.made == nil {
		return 0
	}
	return int32(f.made.NumPartitions()) //nolint:gosec // Kafka counts partitions in 32 bits
}
