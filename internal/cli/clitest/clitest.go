package clitest

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Now is the time of every observation.
var Now = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// LogEnd is the log end offset and high watermark of every replica that Views returns.
const LogEnd = 100

// Cluster is a consistent state, which tests then disturb.
type Cluster struct {
	ReplicaSet *resolved.ReplicaSet
	Pods       []corev1.Pod
	Metadata   *session.Metadata
}

// New returns the ReplicaSet default/logs with 3 voters, ready pods and the topics of image. It registers the brokers.
func New(image *metadata.Image, brokers int32, fenced ...int32) Cluster {
	rs := &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "logs"}}
	rs.Spec.Replicas, rs.Spec.Quorum.Voters = brokers, 3
	rs.Spec.Storage.Size = resource.MustParse("1Gi")
	rs.Status.Quorum = &hwv1alpha1.QuorumStatus{LeaderID: specs.FirstVoterID, Epoch: 1}
	rs.Status.Conditions = []metav1.Condition{{Type: hwv1alpha1.ReplicaSetQuorumAvailable, Status: metav1.ConditionTrue}}
	c := Cluster{ReplicaSet: rs, Metadata: &session.Metadata{State: cluster.State{Leader: ident.NodeID(specs.FirstVoterID), Epoch: 1}}}
	delta := metadata.NewDelta(image)
	for _, node := range specs.Nodes(rs) {
		status := hwv1alpha1.NodeStatus{ID: node.ID, Role: node.Role, Pod: specs.PodName(rs, node.ID), Metadata: hwv1alpha1.MetadataCurrent}
		member := cluster.ReplicaState{Voter: cluster.Voter{ID: ident.NodeID(node.ID)}}
		if node.Role.Votes() {
			rs.Status.Quorum.Voters = append(rs.Status.Quorum.Voters, node.ID)
			c.Metadata.Voters, c.Metadata.Quorum.Voters = append(c.Metadata.Voters, member.Voter), append(c.Metadata.Quorum.Voters, member)
		} else {
			record := &metadata.RegisterBrokerRecord{BrokerID: member.ID, Fenced: slices.Contains(fenced, node.ID)}
			metadata.Pinned.Stamp(record)
			if err := delta.Replay(record); err != nil {
				panic(err)
			}
			status.State = apiview.BrokerState(delta.Image(1, 1), node.ID)
			c.Metadata.Quorum.Observers = append(c.Metadata.Quorum.Observers, member)
		}
		rs.Status.Nodes = append(rs.Status.Nodes, status)
		c.Pods = append(c.Pods, corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: status.Pod},
			Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
		})
	}
	c.Metadata.Image = delta.Image(1, 1)
	return c
}

// Partitions returns an up-to-date object for each partition, named after its topic.
func (c Cluster) Partitions() []hwv1alpha1.Partition {
	var all []hwv1alpha1.Partition
	for _, s := range partitionstate.OfImage(c.Metadata.Image, c.ReplicaSet) {
		all = append(all, hwv1alpha1.Partition{
			ObjectMeta: metav1.ObjectMeta{Name: s.Topic}, Spec: hwv1alpha1.PartitionSpec{Index: s.Index},
			Status: hwv1alpha1.PartitionStatus{
				TopicID: s.TopicID, Leader: &s.Leader, LeaderEpoch: &s.LeaderEpoch, PartitionEpoch: &s.PartitionEpoch, MinInSyncReplicas: &s.MinISR,
				Assignment: s.Assignment, ISR: s.ISR, ELR: s.ELR, Adding: s.Adding, Removing: s.Removing,
			},
		})
	}
	return all
}

// Views returns the views of brokers that have applied the metadata and have identical logs.
func (c Cluster) Views() session.Views {
	views, image := session.Views{}, c.Metadata.Image
	for broker := range image.Brokers() {
		views[int32(broker.ID)] = session.NodeResult[nodeapi.Broker]{}
	}
	for _, s := range partitionstate.OfImage(image, c.ReplicaSet) {
		topic, _ := image.Topic(s.Topic)
		p, _ := topic.Partition(s.Index)
		for _, id := range p.Replicas {
			replica := nodeapi.Replica{
				Topic: s.Topic, TopicID: topic.ID, Index: s.Index, Role: nodeapi.RoleFollower, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch,
				PartitionEpoch: p.PartitionEpoch, Replicas: p.Replicas, ISR: p.ISR, MinISR: int(s.MinISR),
				HighWatermark: LogEnd, LogEndOffset: LogEnd, Epochs: []nodeapi.EpochStart{{}},
			}
			for _, other := range p.Replicas {
				if id == p.Leader && other != id {
					replica.Followers = append(replica.Followers, nodeapi.Follower{ID: other, LogEndOffset: LogEnd})
				}
			}
			if id == p.Leader {
				replica.Role = nodeapi.RoleLeader
			}
			view := views[int32(id)]
			view.Value.Replicas = append(view.Value.Replicas, replica)
			views[int32(id)] = view
		}
	}
	return views
}
