package voters

import (
	"cmp"
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// priority orders the brokers that may vote. It keeps a choice stable, because each change restarts a broker.
type priority int

const (
	voting priority = iota
	// votingSurplus is a voter whose removal is blocked.
	votingSurplus
	// joining is a broker that was chosen before, and is not in the voter set yet or has a new volume.
	joining
	// missing is a broker without a PVC, before the voter set has been read. It may be a voter, and can recover the quorum
	// only as one.
	missing
	notVoting
)

// Choose returns the nodes that the voter set is to have, in ascending order. snap.Nodes must have the roles of
// Snapshot.Members, and staying lists the surplus brokers that cannot be removed.
//
// Dedicated voters have fixed IDs. In Combined mode, the voters keep their votes for as long as their brokers stay. The
// racks decide only which broker fills a vacancy, and which voters remain if there are too many.
func Choose(snap observed.Snapshot, staying []int32) (ids []int32) {
	if snap.RS.Spec.Quorum.Mode != hwv1alpha1.QuorumCombined {
		for _, node := range specs.Nodes(snap.RS) {
			if node.Role.Votes() {
				ids = append(ids, node.ID)
			}
		}
		return ids
	}
	unread := len(observed.KnownVoters(snap.RS, snap.State)) == 0
	eligible, fresh := map[int32]priority{}, map[int32]bool{}
	for _, node := range snap.Nodes {
		c, hasClaim := snap.Claims[node.ID]
		fresh[node.ID] = !c.Formatted
		switch {
		case !node.Role.HoldsData():
		case slices.Contains(snap.Surplus, node.ID):
			if node.Role.Votes() && slices.Contains(staying, node.ID) {
				eligible[node.ID] = votingSurplus
			}
		case node.Role.Votes():
			eligible[node.ID] = voting
		case hasClaim && c.LastRanAsVoter():
			eligible[node.ID] = joining
		case !hasClaim && unread:
			eligible[node.ID] = missing
		default:
			eligible[node.ID] = notVoting
		}
	}
	return spread(int(snap.RS.Spec.Quorum.Voters), eligible, racksOf(snap), fresh)
}

// spread picks brokers one at a time: by priority, then from the rack with the fewest voters, then by ID. fresh has those
// that have not started yet.
func spread(count int, eligible map[int32]priority, racks cluster.Racks, fresh map[int32]bool) (chosen []int32) {
	inRack := map[string]int{}
	crowding := func(id int32) int {
		switch {
		case racks[id] != "":
			return 2 * inRack[racks[id]]
		case fresh[id] && len(racks) > 0: // It ranks between the racks with room and those that would get a majority.
			return max(count-2, 1)
		}
		return 2 * count // Its pod may be down.
	}
	left := slices.Collect(maps.Keys(eligible))
	for len(chosen) < count && len(left) > 0 {
		best := slices.MinFunc(left, func(a, b int32) int {
			return cmp.Or(cmp.Compare(eligible[a], eligible[b]), cmp.Compare(crowding(a), crowding(b)), cmp.Compare(a, b))
		})
		chosen, left = append(chosen, best), slices.DeleteFunc(left, func(id int32) bool { return id == best })
		inRack[racks[best]]++
	}
	slices.Sort(chosen)
	return chosen
}

func racksOf(snap observed.Snapshot) cluster.Racks {
	return cluster.RacksOf(snap.RS, snap.State.Image, snap.Pods)
}
