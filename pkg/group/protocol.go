package group

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// protocol owns the members of one group and their assignments. classicGroup, consumerGroup and shareGroup
// implement it. Any request can name a group of any type, so each protocol decides how to serve or reject it.
//
// A protocol acts through the group that it is passed, and leaves the offsets alone. join, membersLeft and tick can
// switch the group to another protocol, so the caller must read group.protocol again afterwards.
type protocol interface {
	// listing returns the group's type, protocol type and state.
	listing() kmsg.ListGroupsResponseGroup
	// size returns the number of members.
	size() int
	// empty reports whether the state is Empty.
	empty() bool

	// tick acts on the deadlines that have passed, and calls group.wakeAt for the others.
	tick(g *group)
	// failWaiting rejects the requests that wait for other members.
	failWaiting(g *group, code *kerr.Error)
	// erase writes a tombstone for each of the protocol's records.
	erase(g *group)

	// join handles JoinGroup. It either takes over the reply or returns an error, as does sync.
	join(g *group, r *joinRequest) *kerr.Error
	// sync and heartbeat handle SyncGroup and Heartbeat. Unlike the other methods they settle the group themselves, and
	// only where they can write records.
	sync(g *group, req *kmsg.SyncGroupRequest, reply Reply[kmsg.SyncGroupResponse]) *kerr.Error
	heartbeat(g *group, client Client, req *kmsg.HeartbeatRequest) *kerr.Error
	// leave removes a member for LeaveGroup. If any call succeeds, membersLeft follows the last.
	leave(g *group, id string, instance *string) *kerr.Error
	membersLeft(g *group)
	// asConsumerGroup returns the group that ConsumerGroupHeartbeat would join, without switching to it.
	asConsumerGroup(g *group) (*consumerGroup, *rejection)

	// authorizeCommit and authorizeFetch fence senders that are not current members.
	authorizeCommit(g *group, req *kmsg.OffsetCommitRequest, commits []commit, transactional bool) *kerr.Error
	authorizeFetch(req *kmsg.OffsetFetchRequestGroup) *kerr.Error
	// subscribed returns the topics that the members consume, and false if they are unknown.
	subscribed(topics Topics) (map[string]bool, bool)
	retention() retention

	// bytes estimates the fields of usage with the same names.
	bytes(group string) (members, derived int64)
	// describeBytes estimates the memory of the group's description.
	describeBytes(u usage) int64
	// shrink rebuilds the protocol's maps.
	shrink()
}

// retention is how the members affect the expiry of a group and its offsets.
type retention struct {
	// rebalancing postpones all expiry, and expectsMembers that of the group itself.
	rebalancing, expectsMembers bool
	// changedMillis is the wall-clock time of the latest change of the members, or -1.
	changedMillis int64
}

// The states of groups, by Kafka's names. Assigning and Reconciling occur only in consumer groups.
const (
	stateEmpty       = "Empty"
	statePreparing   = "PreparingRebalance"
	stateCompleting  = "CompletingRebalance"
	stateStable      = "Stable"
	stateAssigning   = "Assigning"
	stateReconciling = "Reconciling"
	stateDead        = "Dead"
)

// rejection is an error with a message for the client.
type rejection struct {
	code    *kerr.Error
	message string
}

func rejectf(code *kerr.Error, format string, args ...any) *rejection {
	return &rejection{code, fmt.Sprintf(format, args...)}
}
