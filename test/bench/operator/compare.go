package operator

import (
	"math"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// health is what a ReplicaSet's counts and conditions have to show.
type health struct {
	total, underReplicated, underMinISR, offline, fenced int32
	partitionsInSync, replicasAvailable                  bool
}

type healthAt struct {
	at time.Time
	health
}

func underMinISR(image *metadata.Image, topic string, p *metadata.Partition) bool {
	minISR := 2 // the large ReplicaSet's default
	if text, set := image.Config(metadata.ResourceTopic, topic).Get(topicconfig.MinInsyncReplicas); set {
		minISR, _ = strconv.Atoi(text) // The controller has validated it.
	}
	return len(p.ISR) < min(minISR, len(p.Replicas))
}

// committedHealth shares no code with the operator's counts.
func committedHealth(image *metadata.Image) (h health) {
	count := func(n *int32, matches bool) {
		if matches {
			*n++
		}
	}
	for topic := range image.Topics() {
		for _, p := range topic.Partitions() {
			h.total++
			count(&h.underReplicated, len(p.ISR) < len(p.Replicas))
			count(&h.underMinISR, underMinISR(image, topic.Name, p))
			count(&h.offline, p.Leader < 0)
		}
	}
	for broker := range image.Brokers() {
		count(&h.fenced, broker.Fenced)
	}
	h.partitionsInSync, h.replicasAvailable = h.underReplicated+h.offline == 0, h.fenced == 0
	return h
}

func shownHealth(set *hwv1alpha1.ReplicaSet) (h health) {
	if c := set.Status.Partitions; c != nil {
		h = health{total: c.Total, underReplicated: c.UnderReplicated, underMinISR: c.UnderMinISR, offline: c.Offline}
	}
	for _, node := range set.Status.Nodes {
		if node.State == hwv1alpha1.NodeFenced {
			h.fenced++
		}
	}
	h.partitionsInSync = meta.IsStatusConditionTrue(set.Status.Conditions, hwv1alpha1.ReplicaSetPartitionsInSync)
	h.replicasAvailable = meta.IsStatusConditionTrue(set.Status.Conditions, hwv1alpha1.ReplicaSetReplicasAvailable)
	return h
}

// worstDelay returns the longest time from a commit before end until the status showed that commit's state or a later
// one. It is infinite if that never happened, or if there is no such commit.
func worstDelay(committed, shown []healthAt, end time.Time) float64 {
	var delays []float64
	for i, c := range committed {
		if !c.at.Before(end) {
			break
		}
		delay := math.Inf(1)
		for j, s := range shown {
			replacedBefore := j+1 < len(shown) && shown[j+1].at.Before(c.at)
			current := func(later healthAt) bool {
				return later.health == s.health && (!later.at.After(s.at) || later.at.Equal(c.at))
			}
			if !replacedBefore && slices.ContainsFunc(committed[i:], current) {
				delay = max(0, s.at.Sub(c.at).Seconds())
				break
			}
		}
		delays = append(delays, delay)
	}
	if len(delays) == 0 {
		return math.Inf(1)
	}
	return slices.Max(delays)
}

// committedPartition returns nil if the image lacks p's partition.
func committedPartition(image *metadata.Image, p *hwv1alpha1.Partition) *metadata.Partition {
	if topic, found := image.Topic(p.EffectiveTopic()); found {
		if partition, found := topic.Partition(p.Spec.Index); found {
			return partition
		}
	}
	return nil
}

// agrees reports whether p's status shows the committed state.
func agrees(image *metadata.Image, p *hwv1alpha1.Partition) bool {
	committed, s := committedPartition(image, p), &p.Status
	return committed != nil && s.PartitionEpoch != nil && *s.PartitionEpoch == committed.PartitionEpoch && *s.Leader == int32(committed.Leader) &&
		slices.EqualFunc(s.ISR, committed.ISR, func(shown int32, id ident.NodeID) bool { return shown == int32(id) })
}

// update is one Partition's change.
type update struct {
	committed, written time.Time
	critical           bool
}

// mostOvertaken returns the most other Partitions that were written between the commit and the write of a critical one.
// It is infinite if none is critical.
func mostOvertaken(updates []update) float64 {
	var counts []float64
	for _, u := range updates {
		if !u.critical {
			continue
		}
		n := 0.0
		for _, other := range updates {
			if !other.critical && other.written.After(u.committed) && other.written.Before(u.written) {
				n++
			}
		}
		counts = append(counts, n)
	}
	if len(counts) == 0 {
		return math.Inf(1)
	}
	return slices.Max(counts)
}
