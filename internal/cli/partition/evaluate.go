package partition

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// stallTime is how long an in-sync follower must lag, or an ISR change be pending, before that counts as a problem.
const stallTime = 2 * time.Second

func evaluate(o *observed) *Report {
	r := &Report{
		Namespace: o.rs.Namespace, ReplicaSet: o.rs.Name, ObservedAt: o.now, State: o.state, Source: o.source, Health: o.state.Health(),
		Timeline: timeline(o), TimelineStart: o.history.start, Notes: slices.Clone(o.gaps),
	}
	if o.object != nil {
		r.Object = o.object.Name
		if owner := o.object.OwningTopic(); owner != nil {
			r.TopicObject = owner.Name
		}
	}
	if o.topic != nil {
		r.TopicObject = o.topic.Name
	}
	for _, id := range o.state.Assignment {
		r.Replicas = append(r.Replicas, describeReplica(o, id))
	}
	r.Writes = writes(o, r)
	if r.Health == partitionstate.Healthy && !r.Writes.Accepted {
		r.Health = partitionstate.WritesFailing
	}
	diagnose(o, r)
	if r.Writes.Accepted && o.image != nil { // A read-only topic is no problem.
		if link := mirrorlink.Of(o.image, o.state.Topic); link.ReadOnly() {
			r.Writes = Writes{Error: kerr.PolicyViolation.Message, Detail: fmt.Sprintf("Mirror %s copies the topic, which is read-only until it is promoted.", session.Text(link.Mirror))}
		}
	}
	return r
}

func describeReplica(o *observed, id int32) Replica {
	r := Replica{Broker: id, State: replicaState(o, id), View: viewOf(o.views, id)}
	if result := o.views[id]; result.Err != nil {
		r.Error = result.Err.Error()
	} else if r.View == nil {
		r.Error = "the broker has not opened the replica"
	}
	leader := viewOf(o.views, o.state.Leader)
	if leader == nil {
		return r
	}
	// The leader's record of a follower is consistent with the leader's own offsets; the follower's report is not.
	if i := slices.IndexFunc(leader.Followers, func(f nodeapi.Follower) bool { return int32(f.ID) == id }); i >= 0 {
		follower := leader.Followers[i]
		if follower.LogEndOffset >= 0 {
			r.LagRecords = new(max(0, int64(leader.LogEndOffset-follower.LogEndOffset)))
		} else if r.View != nil {
			r.LagRecords = new(max(0, int64(leader.LogEndOffset-r.View.LogEndOffset)))
		}
		if follower.LagMillis >= 0 {
			r.LagMillis = &follower.LagMillis
		}
	}
	return r
}

func replicaState(o *observed, id int32) hwv1alpha1.ReplicaState {
	switch inSync := slices.Contains(o.state.ISR, id); {
	case inSync && slices.Contains(o.state.Removing, id):
		return hwv1alpha1.ReplicaRemoving
	case inSync:
		return hwv1alpha1.ReplicaInSync
	case slices.Contains(o.state.Adding, id):
		return hwv1alpha1.ReplicaAdding
	case o.brokerState(id) == hwv1alpha1.NodeUnfenced:
		return hwv1alpha1.ReplicaCatchingUp
	default:
		return hwv1alpha1.ReplicaOffline
	}
}

func (o *observed) brokerState(id int32) hwv1alpha1.NodeState {
	if o.image != nil {
		return apiview.BrokerState(o.image, id)
	}
	return o.node(id).State
}

// podState assumes that the pod is ready if the pods could not be listed.
func (o *observed) podState(id int32) (state, detail string) {
	if o.pods == nil {
		return session.PodReady, ""
	}
	return session.PodState(session.FindPod(o.pods, specs.PodName(o.rs, id)))
}

func (o *observed) podDown(id int32) bool {
	state, _ := o.podState(id)
	return state != session.PodReady && state != session.PodNotReady
}

// node returns the zero value for a broker that the ReplicaSet status does not list.
func (o *observed) node(id int32) hwv1alpha1.NodeStatus {
	if i := slices.IndexFunc(o.rs.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == id }); i >= 0 {
		return o.rs.Status.Nodes[i]
	}
	return hwv1alpha1.NodeStatus{}
}

func writes(o *observed, r *Report) Writes {
	s, leader := &o.state, viewOf(o.views, o.state.Leader)
	switch stalled := stalledFollowers(r); {
	case s.Leader < 0:
		return Writes{Error: kerr.LeaderNotAvailable.Message, Detail: "The partition has no leader, so reads fail too."}
	case leader == nil && o.podDown(s.Leader):
		return Writes{Error: kerr.NetworkException.Message, Detail: fmt.Sprintf(
			"The leader, broker %d, is down. Reads fail too until the quorum elects another one.", s.Leader)}
	case o.views[s.Leader].Value.DirOffline || leader != nil && leader.Role == nodeapi.RoleFailed:
		return Writes{Error: kerr.KafkaStorageError.Message, Detail: fmt.Sprintf("The leader, broker %d, cannot use its disk.", s.Leader)}
	case o.awaitsBucket():
		return Writes{Error: kerr.NotLeaderForPartition.Message, Detail: fmt.Sprintf("Reads fail too until broker %d has taken over the records in the bucket.", s.Leader)}
	case len(s.ISR) < int(s.MinISR):
		return Writes{Error: kerr.NotEnoughReplicas.Message, Detail: fmt.Sprintf("The ISR has %s, and min ISR is %d. "+
			"Writes with acks=0 or 1 are appended, but consumers see them only after the ISR has recovered.", session.Count(len(s.ISR), "replica"), s.MinISR)}
	case leader != nil && leader.Role != nodeapi.RoleLeader && int32(leader.LeaderEpoch) < s.LeaderEpoch:
		return Writes{Error: kerr.NotLeaderForPartition.Message, Detail: fmt.Sprintf("Broker %d has not learned yet that it is the leader.", s.Leader)}
	case len(stalled) > 0:
		return Writes{Error: kerr.RequestTimedOut.Message, Detail: fmt.Sprintf(
			"They wait until the in-sync replicas on brokers %s catch up or leave the ISR, and may time out.", session.IDs(stalled))}
	case len(s.ISR) == int(s.MinISR):
		return Writes{Accepted: true, Detail: "The ISR is at min ISR, so losing any in-sync replica stops them."}
	default:
		return Writes{Accepted: true, Detail: fmt.Sprintf("The ISR can lose %s before they are rejected.", session.Count(len(s.ISR)-int(s.MinISR), "replica"))}
	}
}

// stalledFollowers returns the in-sync followers that hold back the high watermark.
func stalledFollowers(r *Report) []int32 {
	var ids []int32
	for _, replica := range r.Replicas {
		if slices.Contains(r.ISR, replica.Broker) && replica.LagRecords != nil && *replica.LagRecords > 0 &&
			replica.LagMillis != nil && *replica.LagMillis > stallTime.Milliseconds() {
			ids = append(ids, replica.Broker)
		}
	}
	return ids
}
