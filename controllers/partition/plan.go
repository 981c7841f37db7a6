package partition

import (
	"cmp"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// planFor returns the request of a Partition. Of the standalone ones, the first that is missing creates all that it
// can in one request, index 0 sets the configs, and each reassigns its own partition. The others can only pin.
func (f family) planFor(p *hwv1alpha1.Partition, image *metadata.Image, mayHold func(ident.NodeID) bool) topicplan.Request {
	switch {
	case f.claims[p.Spec.Index] == nil || f.claims[p.Spec.Index].UID != p.UID:
		return topicplan.Request{}
	case p.IsView() && ownership.Pins(p) && !ownership.WasAccepted(p): // Until its status is stored, a rival of the same second can win.
		return topicplan.Request{Wait: true}
	case f.includes(p) && ownership.Pins(p):
	case !standalone(p):
		return topicplan.Request{}
	case p.Spec.Index == f.count():
		return f.planMissing(image)
	}
	return cmp.Or(topicplan.Plan(f.desired(p, image), image, mayHold)...)
}

// desired returns what p requires of an existing topic.
func (f family) desired(p *hwv1alpha1.Partition, image *metadata.Image) topicplan.Desired {
	index, stored := p.Spec.Index, &p.Status
	factor, _ := f.wantedFactor(p, image)
	d := topicplan.Desired{
		Name: f.topic, Set: f.set, Now: f.now,
		Factor: factor, Indexes: []int32{index}, Assignments: map[int32][]int32{index: p.Spec.Assignment},
	}
	if index == 0 && standalone(p) {
		d.Configs = f.settings.configs
		d.Owner = topicplan.Owner{TopicID: stored.TopicID, Origin: stored.Origin, ManagedKeys: stored.ManagedConfigKeys, Config: stored.Config}
	}
	return d
}

// wantedFactor returns the number of replicas for p, or 0 to leave them. It is inherited only from an index 0 that is accepted.
// An assignment there is about its own partition, so it raises the factor of the others, but does not delete their replicas.
func (f family) wantedFactor(p *hwv1alpha1.Partition, image *metadata.Image) (int32, []omission.Held) {
	own, first := p.WantedReplicationFactor(), f.claims[0]
	if own != 0 || p.IsView() || first == nil || !f.judge(first, image).accepted() {
		return own, nil
	}
	inherited := first.WantedReplicationFactor()
	if topic, found := image.Topic(f.topic); found && first.Spec.ReplicationFactor == nil && inherited > 0 {
		if partition, found := topic.Partition(p.Spec.Index); found {
			if _, held := omission.TopicFactor(inherited, int32(len(partition.Target()))); held != nil { //nolint:gosec // at most the number of brokers
				return 0, held
			}
		}
	}
	return inherited, nil
}

// planMissing creates the consecutive partitions from the first that is missing, as long as all or none of them are pinned.
func (f family) planMissing(image *metadata.Image) topicplan.Request {
	d := topicplan.Desired{
		Name: f.topic, Partitions: f.count(), Factor: f.settings.replicationFactor, Configs: f.settings.configs, Assignments: map[int32][]int32{},
	}
	pinned := len(f.claims[d.Partitions].Spec.Assignment) > 0
	for ; ; d.Partitions++ {
		p := f.claims[d.Partitions]
		if p == nil || (len(p.Spec.Assignment) > 0) != pinned || !f.offline(p).accepted() || f.vanished(p, image) {
			return topicplan.PlanSize(d, image)
		}
		if !ownership.Intends(p) {
			return topicplan.Request{Wait: true}
		}
		d.Assignments[d.Partitions] = p.Spec.Assignment
	}
}
