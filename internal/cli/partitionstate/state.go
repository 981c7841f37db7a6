package partitionstate

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Key identifies a partition by its topic's name.
type Key struct {
	Topic string `json:"topic"`
	Index int32  `json:"index"`
}

// String returns TOPIC/INDEX. Unlike Kafka's TOPIC-INDEX, it cannot be mistaken for the name of an object.
func (k Key) String() string { return fmt.Sprintf("%s/%d", k.Topic, k.Index) }

// KeyOf returns the partition that an object specifies.
func KeyOf(p *hwv1alpha1.Partition) Key { return Key{p.EffectiveTopic(), p.Spec.Index} }

// State is the metadata of a partition.
type State struct {
	Key
	TopicID string `json:"topicId"`
	// Leader is -1 if there is none.
	Leader         int32   `json:"leader"`
	LeaderEpoch    int32   `json:"leaderEpoch"`
	PartitionEpoch int32   `json:"partitionEpoch"`
	Assignment     []int32 `json:"assignment"`
	ISR            []int32 `json:"isr"`
	// MinISR is the effective value.
	MinISR          int32   `json:"minISR"`
	ELR             []int32 `json:"elr,omitempty"`
	LastKnownLeader *int32  `json:"lastKnownLeader,omitempty"`
	Adding          []int32 `json:"adding,omitempty"`
	Removing        []int32 `json:"removing,omitempty"`
	Corrupt         []int32 `json:"corrupt,omitempty"`
}

// OfTopic returns the committed state of a topic's partitions, in index order.
func OfTopic(image *metadata.Image, topic *metadata.Topic, rs *resolved.ReplicaSet) []State {
	defaults := topicconfig.Defaults{topicconfig.MinInsyncReplicas: strconv.Itoa(int(specs.MinInSyncReplicas(rs)))}
	minISR, topicID := defaults.MinISR(topicconfig.In(image, topic.Name)), topic.ID.String()
	states := make([]State, 0, topic.NumPartitions())
	for index, p := range topic.Partitions() {
		s := State{
			Key: Key{topic.Name, index}, TopicID: topicID,
			Leader: int32(p.Leader), LeaderEpoch: int32(p.LeaderEpoch), PartitionEpoch: p.PartitionEpoch,
			Assignment: ident.Int32s(p.Replicas), ISR: ident.Int32s(p.ISR), MinISR: int32(p.EffectiveMinISR(minISR)),
			ELR: ident.Int32s(p.ELR), Adding: ident.Int32s(p.Adding), Removing: ident.Int32s(p.Removing),
		}
		if len(p.LastKnownELR) == 1 {
			s.LastKnownLeader = new(int32(p.LastKnownELR[0]))
		}
		for _, id := range p.Replicas {
			if dir, _ := p.Directory(id); dir == ident.LostDirectory {
				s.Corrupt = append(s.Corrupt, int32(id))
			}
		}
		states = append(states, s)
	}
	return states
}

// OfImage returns the committed state of all partitions, ordered by topic and index.
func OfImage(image *metadata.Image, rs *resolved.ReplicaSet) []State {
	var states []State
	for topic := range image.Topics() {
		states = append(states, OfTopic(image, topic, rs)...)
	}
	return states
}

// OfObject returns the state that a Partition reports, or false if it reports none.
func OfObject(p *hwv1alpha1.Partition) (State, bool) {
	status := &p.Status
	if status.Leader == nil || status.LeaderEpoch == nil || status.PartitionEpoch == nil || status.MinInSyncReplicas == nil || Outbid(p) {
		return State{}, false
	}
	s := State{
		Key: KeyOf(p), TopicID: status.TopicID,
		Leader: *status.Leader, LeaderEpoch: *status.LeaderEpoch, PartitionEpoch: *status.PartitionEpoch,
		Assignment: ident.Int32s(status.Assignment), ISR: ident.Int32s(status.ISR), MinISR: *status.MinInSyncReplicas,
		ELR: status.ELR, LastKnownLeader: status.LastKnownLeader, Adding: status.Adding, Removing: status.Removing,
	}
	for _, replica := range status.Replicas {
		if replica.Damage != nil {
			s.Corrupt = append(s.Corrupt, replica.ID)
		}
	}
	return s, true
}

// Outbid reports whether another object manages the partition that p specifies.
func Outbid(p *hwv1alpha1.Partition) bool {
	accepted := meta.FindStatusCondition(p.Status.Conditions, hwv1alpha1.PartitionAccepted)
	return accepted != nil && accepted.Reason == hwv1alpha1.ReasonAlreadyClaimed
}

// OfReplica returns the state that a replica acts on. The fields after MinISR are empty.
func OfReplica(r *nodeapi.Replica) State {
	return State{
		Key: Key{r.Topic, r.Index}, TopicID: r.TopicID.String(),
		Leader: int32(r.Leader), LeaderEpoch: int32(r.LeaderEpoch), PartitionEpoch: r.PartitionEpoch,
		Assignment: ident.Int32s(r.Replicas), ISR: ident.Int32s(r.ISR), MinISR: int32(r.MinISR),
	}
}

// OfResponse returns what a Metadata response tells a client, in the response's order. MinISR and the fields after it
// are empty, so a replica that is being added counts as out of sync.
func OfResponse(response *kmsg.MetadataResponse) []State {
	var states []State
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			states = append(states, State{
				Key: Key{ptr.Deref(topic.Topic, ""), p.Partition}, TopicID: ident.UUID(topic.TopicID).String(),
				Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Assignment: p.Replicas, ISR: p.ISR,
			})
		}
	}
	return states
}

// OutOfSync returns the replicas outside the ISR, apart from those that a reassignment is adding.
func (s *State) OutOfSync() []int32 {
	return slices.DeleteFunc(slices.Clone(s.Assignment), func(id int32) bool {
		return slices.Contains(s.ISR, id) || slices.Contains(s.Adding, id)
	})
}

// Reassigning reports whether replicas are being added or removed.
func (s *State) Reassigning() bool { return len(s.Adding)+len(s.Removing) > 0 }
