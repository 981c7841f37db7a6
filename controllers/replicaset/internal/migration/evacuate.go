package migration

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
)

// planEvacuation returns the moves that take a broker's indispensable replicas away, or why one of them cannot move.
// Unlike a restart, the copy can take hours, so a partition must not stay below min ISR for it.
func planEvacuation(pool moves.Pool, u usage, from ident.NodeID) (planned []rebalance.Move, obstacle string) {
	needed := pool.View.Indispensable(from)
	left := map[cluster.PartitionRef]gate.Replica{}
	for _, r := range needed {
		switch pinned := pool.Snapshot.Pinned[observed.TopicIndex{Topic: r.Topic, Index: r.Index}]; {
		case pinned != nil && slices.Contains(pinned.Spec.Assignment, int32(from)) && !r.Reassigning():
			return nil, fmt.Sprintf("%s, and spec.assignment of Partition %s keeps it there: assign it to another broker, or to more brokers", needs(r, from), pinned.Name)
		case pinned == nil && !r.Reassigning():
			left[observed.RefOf(r)] = r
		}
	}
	u.stored = maps.Clone(u.stored)
	// The planner evens out counts and ignores capacity, so it runs again without the brokers that it has overfilled.
	full := map[int32]bool{}
	for retry := true; retry && len(left) > 0; {
		retry = false
		input := moves.PlacementInput(pool.Snapshot, u.partitions,
			func(id int32) bool { return pool.CanReceive(id) && !full[id] },
			func(r gate.Replica) bool { return left[observed.RefOf(r)].Partition == nil })
		for _, move := range rebalance.Evacuate(input, from, math.MaxInt) {
			ref := cluster.PartitionRef{Topic: move.Topic, Index: move.Index}
			i := slices.IndexFunc(move.Replicas, func(id ident.NodeID) bool { return !slices.Contains(left[ref].Replicas, id) })
			if to, bytes := int32(move.Replicas[i]), u.partitions[ref].CopiedBytes; bytes <= u.free(to) {
				u.stored[to] += bytes
				planned = append(planned, move)
				delete(left, ref)
			} else {
				full[to], retry = true, true
			}
		}
	}
	for _, r := range needed {
		if _, stuck := left[observed.RefOf(r)]; stuck {
			return nil, unmovable(pool, u, r, from)
		}
	}
	return planned, ""
}

func needs(r gate.Replica, broker ident.NodeID) string {
	if len(r.Replicas) == 1 {
		return fmt.Sprintf("broker %d has the only replica of partition %s", broker, r)
	}
	return fmt.Sprintf("partition %s would be below min ISR without broker %d", r, broker)
}

// unmovable explains why no broker can take a replica. u includes the moves that are possible.
func unmovable(pool moves.Pool, u usage, r gate.Replica, from ident.NodeID) string {
	others := slices.DeleteFunc(pool.Snapshot.BrokerIDs(), func(id int32) bool { return slices.Contains(r.Replicas, ident.NodeID(id)) })
	if len(others) == 0 {
		remedy := "raise replicas by 1 until the volumes are replaced"
		if len(r.Replicas) > 1 {
			remedy += fmt.Sprintf(", or set minInSyncReplicas: %d", len(r.Replicas)-1)
		}
		return needs(r, from) + ", and there is no other broker to move it to: " + remedy
	}
	var most int64
	for _, id := range others {
		most = max(most, u.free(id))
	}
	return fmt.Sprintf("%s, and its %s do not fit on the other brokers, which have at most %s left below %d%% of their volumes: raise storage.size, add a broker, or lower the topics' retention",
		needs(r, from), formatSize(u.partitions[observed.RefOf(r)].CopiedBytes), formatSize(most), usablePercent)
}
