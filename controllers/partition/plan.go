package partition

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// plan is what one pass asks of the cluster. At most one field is set.
type plan struct {
	create *cluster.NewTopic
	grow   *growth
	alter  *alteration
	move   *move
	// impossible is what the controller would say.
	impossible error
	// unready means that the request must wait until a Partition has recorded its intent.
	unready bool
}

type growth struct {
	count       int32
	assignments [][]int32
}

type move struct {
	index    int32
	replicas []int32
}

type alteration struct {
	set    map[string]string
	remove []string
}

// planFor says what the pass over p does. Of a family, the Partition with the lowest index that is missing makes what
// can be made, all in one request, and the one with index 0 sets the topic's keys; each moves its own partition. Nothing is
// asked for twice.
func (f family) planFor(p *hwv1alpha1.Partition, image *metadata.Image, mayHold func(ident.NodeID) bool) plan {
	first := f.count()
	switch {
	case p.OwningMirror() != nil, f.claims[p.Spec.Index] == nil || f.claims[p.Spec.Index].UID != p.UID:
		return plan{}
	case p.IsView() && Pins(p) && !wasAccepted(p): // Until its status is stored, a rival of the same second can win.
		return plan{unready: true}
	case p.IsView(): // It can only pin.
	case p.OwningTopic() != nil && (p.Spec.Index >= first || f.outOfStep(p)):
		return plan{} // The Topic creates its partitions, and decides their specs.
	case p.Spec.Index == first && mirrorlink.Of(image, f.topic).ReadOnly():
		return plan{impossible: mirrorlink.ErrGrowth}
	case p.Spec.Index == first:
		return f.planMissing(first, image)
	case p.Spec.Index == 0:
		if change := f.configChange(&p.Status, image); change != nil {
			if !ownershipRecorded(&p.Status, mirrorlink.Of(image, f.topic), change) {
				return plan{unready: true}
			}
			return plan{alter: change}
		}
	}
	return f.planReassignment(p, image, mayHold)
}

func (f family) planReassignment(p *hwv1alpha1.Partition, image *metadata.Image, mayHold func(ident.NodeID) bool) plan {
	switch replicas, tooFew := f.planMove(p, image, mayHold); {
	case tooFew != nil:
		return plan{impossible: tooFew}
	case replicas != nil:
		return plan{move: &move{p.Spec.Index, replicas}}
	}
	return plan{}
}

// planMissing takes the Partitions that follow each other from the first that is missing. Kafka takes either all
// assignments in a request or none.
func (f family) planMissing(first int32, image *metadata.Image) plan {
	var assignments [][]int32
	explicit := len(f.claims[first].Spec.Assignment) > 0
	end := first
	for ; ; end++ {
		claim := f.claims[end]
		if claim == nil || (len(claim.Spec.Assignment) > 0) != explicit || !f.offline(claim).accepted() || f.vanished(claim, image) {
			break
		}
		if !intends(claim) {
			return plan{unready: true}
		}
		if explicit {
			assignments = append(assignments, claim.Spec.Assignment)
		}
	}
	if end == first {
		return plan{}
	}
	if first > 0 {
		return plan{grow: &growth{count: end, assignments: assignments}}
	}
	return plan{create: &cluster.NewTopic{
		Name: f.topic, Partitions: end, ReplicationFactor: f.settings.replicationFactor,
		Assignments: assignments, Configs: f.settings.configs,
	}}
}
