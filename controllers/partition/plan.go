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

// planFor returns the request of a Partition. Of the standalone ones, the first that is missing creates all that it
// can in one request, index 0 sets the configs, and each reassigns its own partition. The others can only pin.
func (f family) planFor(p *hwv1alpha1.Partition, image *metadata.Image, mayHold func(ident.NodeID) bool) plan {
	first := f.count()
	switch {
	case f.claims[p.Spec.Index] == nil || f.claims[p.Spec.Index].UID != p.UID:
		return plan{}
	case p.IsView() && Pins(p) && !wasAccepted(p): // Until its status is stored, a rival of the same second can win.
		return plan{unready: true}
	case f.includes(p) && Pins(p):
	case !standalone(p):
		return plan{}
	case p.Spec.Index == first && mirrorlink.Of(image, f.topic).ReadOnly():
		return plan{impossible: mirrorlink.ErrGrowth}
	case p.Spec.Index == first:
		return f.planMissing(first, image)
	case p.Spec.Index == 0:
		if planned := f.planConfig(&p.Status, image); planned != (plan{}) {
			return planned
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
