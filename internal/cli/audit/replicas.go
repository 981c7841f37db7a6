package audit

import (
	"fmt"
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

type replicaID struct {
	partitionstate.Key
	broker int32
}

func (id replicaID) String() string { return fmt.Sprintf("%s on broker %d", id.Key, id.broker) }

func compareReplicas(s *sample, states []partitionstate.State, partitions committed) []Finding {
	var all []Finding
	// views has the replicas that are assigned where they are; serving has the brokers that must have all of theirs.
	views, serving := map[replicaID]*nodeapi.Replica{}, map[int32]bool{}
	for _, broker := range slices.Sorted(maps.Keys(s.views)) {
		result := s.views[broker]
		if result.Err != nil || result.Value.DirOffline {
			continue
		}
		serving[broker] = apiview.BrokerState(s.metadata.Image, broker) == hwv1alpha1.NodeUnfenced
		for i := range result.Value.Replicas {
			view := &result.Value.Replicas[i]
			id := replicaID{partitionstate.Key{Topic: view.Topic, Index: view.Index}, broker}
			if want := partitions[id.Key]; want == nil || want.TopicID != view.TopicID.String() {
				all = append(all, Finding{ReplicaUnassigned, id.String(), "the partition does not exist", view.TopicID.String()})
			} else if !slices.Contains(want.Assignment, broker) {
				all = append(all, Finding{ReplicaUnassigned, id.String(), "the partition is assigned to other brokers", fmt.Sprint(view.PartitionEpoch)})
			} else {
				views[id] = view
			}
		}
	}
	for i := range states {
		want := &states[i]
		for _, broker := range want.Assignment {
			id := replicaID{want.Key, broker}
			if view := views[id]; view != nil {
				all = append(all, compareReplica(id, view, views[replicaID{want.Key, want.Leader}], want)...)
			} else if serving[broker] {
				all = append(all, Finding{ReplicaMissing, id.String(), "the broker is active, but has not opened the replica", want.TopicID})
			}
		}
	}
	return all
}

// compareReplica compares logs only between replicas that agree with the metadata. leader may be nil.
func compareReplica(id replicaID, view, leader *nodeapi.Replica, want *partitionstate.State) []Finding {
	var d diff
	got := partitionstate.OfReplica(view)
	if d.state(&got, want, false); len(d) > 0 {
		if view.Role == nodeapi.RoleLeader && want.Leader != id.broker {
			d = slices.Insert(d, 0, "it still acts as leader")
		}
		return d.finding(ReplicaStale, id.String(), fmt.Sprint(view.PartitionEpoch, view.MinISR))
	}
	if leader == nil || leader == view || leader.PartitionEpoch != view.PartitionEpoch || !slices.Contains(want.ISR, id.broker) {
		return nil
	}
	// Under load, the leader's report can be newer than the follower's. The follower's log end then moves between samples.
	if view.LogEndOffset < leader.HighWatermark {
		detail := fmt.Sprintf("it is in the ISR, but its log ends at %d and the high watermark is %d", view.LogEndOffset, leader.HighWatermark)
		return []Finding{{RecordsMissing, id.String(), detail, fmt.Sprint(view.LogEndOffset)}}
	}
	if offset, diverged := divergence(view, leader); diverged {
		detail := fmt.Sprintf("offset %d is from leader epoch %d, but from epoch %d on the leader", offset, epochAt(view, offset), epochAt(leader, offset))
		return []Finding{{LogDiverged, id.String(), detail, fmt.Sprint(offset)}}
	}
	return nil
}

// divergence returns the first offset that both logs have committed, with records of different leader epochs. Logs with
// the same epoch at an offset have the same records up to it (KIP-101). It skips logs with gaps: a replica that copied a
// compacted log sees each epoch start at its first remaining record.
func divergence(a, b *nodeapi.Replica) (offset ident.Offset, found bool) {
	if a.Compacted || b.Compacted || a.Corrupt || b.Corrupt || len(a.Epochs) == 0 || len(b.Epochs) == 0 {
		return 0, false
	}
	from := max(a.LogStartOffset, b.LogStartOffset, a.Epochs[0].Offset, b.Epochs[0].Offset)
	end := min(a.HighWatermark, b.HighWatermark)
	offset = end
	for _, start := range slices.Concat(a.Epochs, b.Epochs) {
		if at := max(start.Offset, from); at < offset && epochAt(a, at) != epochAt(b, at) {
			offset = at
		}
	}
	return offset, offset < end
}

func epochAt(r *nodeapi.Replica, offset ident.Offset) ident.Epoch {
	epoch := ident.UnknownEpoch
	for _, start := range r.Epochs {
		if start.Offset <= offset {
			epoch = start.Epoch
		}
	}
	return epoch
}
