package partition

import (
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

// reportConfig records the topic's configs in the status of index 0.
func reportConfig(f facts, next *hwv1alpha1.PartitionStatus) {
	if f.p.Spec.Index != 0 || f.p.IsView() {
		return
	}
	switch {
	case standalone(f.p) && f.verdict.accepted():
		next.ManagedConfigKeys = f.configured(next).ConfigState(f.state.Image).ManagedKeys
	case f.family.owns(f.p) && f.family.owner.Status.PartitionObjects != "": // Until then, the Topic imports the keys.
		// An orphan continues with them.
		next.ManagedConfigKeys = slices.Clone(f.family.owner.Status.ManagedConfigKeys)
	}
	next.Config = topicplan.CommittedConfigs(f.state.Image, f.family.topic)
}

// configured returns what a standalone index 0 requires once it has the status next.
func (f facts) configured(next *hwv1alpha1.PartitionStatus) topicplan.Desired {
	d := f.family.desired(f.p, f.state.Image)
	d.Owner.Origin, d.Owner.ManagedKeys = next.Origin, next.ManagedConfigKeys
	return d
}

// planRetentionRepair is for an index 0 whose spec is rejected. A Topic sends nothing for an invalid spec, so its
// index 0 does this too.
func (f facts) planRetentionRepair() topicplan.Request {
	if f.p.Spec.Index != 0 || f.committed() == nil {
		return topicplan.Request{}
	}
	return topicplan.RetentionRepair(f.p.Spec.Retention, topicplan.CommittedConfigs(f.state.Image, f.family.topic))
}
