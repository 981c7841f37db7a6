package forecast

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Effect is the state of a partition after a loss.
type Effect string

// The effects, from the worst to the least harmful.
const (
	// Offline means that the partition has no leader.
	Offline Effect = "Offline"
	// UncleanElection means that the new leader may lack acknowledged records.
	UncleanElection Effect = "UncleanElection"
	// UnderMinISR means that the leader rejects writes with acks=all.
	UnderMinISR Effect = "UnderMinISR"
	// WritesStall means that writes with acks=all time out, because no controller can remove a lost replica from the ISR.
	WritesStall Effect = "WritesStall"
	// UnderReplicated means that the partition keeps serving with fewer replicas.
	UnderReplicated Effect = "UnderReplicated"
)

var bySeverity = []Effect{Offline, UncleanElection, UnderMinISR, WritesStall, UnderReplicated}

// Loss is what would happen if some nodes stopped.
type Loss struct {
	// Safe means that the quorum survives and that every partition with a lost replica keeps accepting writes.
	Safe   bool       `json:"safe"`
	Quorum QuorumLoss `json:"quorum"`
	// Partitions has those with a replica on a lost broker, worst first.
	Partitions []PartitionLoss `json:"partitions"`
}

// QuorumLoss is the state of the metadata quorum after a loss.
type QuorumLoss struct {
	Survives bool    `json:"survives"`
	Voters   []int32 `json:"voters"`
	// Remaining omits the lost voters, and those that are down or behind already.
	Remaining  []int32 `json:"remaining"`
	Majority   int     `json:"majority"`
	LeaderLost bool    `json:"leaderLost"`
}

// PartitionLoss is the state of a partition after a loss.
type PartitionLoss struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Effect    Effect  `json:"effect"`
	Replicas  []int32 `json:"replicas"`
	// Leader is -1 if there is none.
	Leader int32   `json:"leader"`
	ISR    []int32 `json:"isr"`
	MinISR int     `json:"minISR"`
	// Already is true if the partition is in that state before the loss.
	Already bool `json:"already,omitempty"`
}

// Lose predicts the state of a cluster once the given nodes have stopped. observed must have an image.
func Lose(observed Observed, defaultMinISR int32, nodes []int32) (Loss, error) {
	isLost := func(id ident.NodeID) bool { return slices.Contains(nodes, int32(id)) }
	loss := Loss{Quorum: loseVoters(observed, isLost), Partitions: []PartitionLoss{}}
	after := observed.Image
	if loss.Quorum.Survives {
		c, err := newController(observed.Image, defaultMinISR)
		if err != nil {
			return Loss{}, err
		}
		for _, id := range slices.Sorted(slices.Values(nodes)) {
			c.Fence(ident.NodeID(id))
		}
		after = c.Image()
	}
	loss.Safe = loss.Quorum.Survives
	for topic := range observed.Image.Topics() {
		minISR := minISRDefaults(defaultMinISR).MinISR(topicconfig.In(after, topic.Name))
		for index, was := range topic.Partitions() {
			if !slices.ContainsFunc(was.Replicas, isLost) {
				continue
			}
			is, _ := after.Partition(ident.TopicPartition{Topic: topic.ID, Index: index})
			p := PartitionLoss{
				Topic: topic.Name, Partition: index, Effect: effectOf(was, is, minISR, isLost), Replicas: ident.Int32s(is.Replicas),
				Leader: int32(is.Leader), ISR: ident.Int32s(slices.DeleteFunc(slices.Clone(is.ISR), isLost)), MinISR: is.EffectiveMinISR(minISR),
			}
			if p.Effect == Offline {
				p.Leader = int32(ident.NoNode)
			}
			p.Already = p.Effect == effectOf(was, was, minISR, func(ident.NodeID) bool { return false }) && was.UnderReplicated()
			loss.Safe = loss.Safe && p.Effect == UnderReplicated
			loss.Partitions = append(loss.Partitions, p)
		}
	}
	slices.SortStableFunc(loss.Partitions, func(a, b PartitionLoss) int {
		return cmp.Or(slices.Index(bySeverity, a.Effect)-slices.Index(bySeverity, b.Effect), compareTopics(a.Topic, b.Topic))
	})
	return loss, nil
}

func loseVoters(observed Observed, isLost func(ident.NodeID) bool) QuorumLoss {
	q := observed.Quorum
	loss := QuorumLoss{Remaining: []int32{}, Majority: len(q.Voters)/2 + 1, LeaderLost: isLost(q.Leader)}
	for _, v := range q.Voters {
		loss.Voters = append(loss.Voters, int32(v.ID))
		if !isLost(v.ID) && q.CaughtUp(v.Voter) {
			loss.Remaining = append(loss.Remaining, int32(v.ID))
		}
	}
	slices.Sort(loss.Voters)
	slices.Sort(loss.Remaining)
	loss.Survives = len(loss.Remaining) >= loss.Majority
	return loss
}

func effectOf(was, is *metadata.Partition, minISR int, isLost func(ident.NodeID) bool) Effect {
	switch {
	case is.Leader == ident.NoNode || isLost(is.Leader):
		return Offline
	case is.RecoveryState == metadata.Recovering && is.Leader != was.Leader:
		return UncleanElection
	case len(is.ISR) < is.EffectiveMinISR(minISR):
		return UnderMinISR
	case slices.ContainsFunc(is.ISR, isLost):
		return WritesStall
	}
	return UnderReplicated
}
