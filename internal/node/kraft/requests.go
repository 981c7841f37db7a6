package kraft

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// HandleRaft handles a Raft RPC or a voter change. Exactly one of the callbacks is called, possibly later and from
// another goroutine.
func (m *Member) HandleRaft(request kmsg.Request, reply func(kmsg.Response), fail func(error)) {
	m.quorum.ask(request, reply, fail)
}

// DescribeQuorum handles DescribeQuorum.
func (m *Member) DescribeQuorum(request *kmsg.DescribeQuorumRequest) kmsg.Response {
	return m.quorum.describe(request)
}

// Leader returns the quorum leader, or ident.NoNode if none is known.
func (m *Member) Leader() ident.NodeID { return m.quorum.leader() }

// Joined reports whether this member has led the quorum or caught up with its leader at any time since Start.
func (m *Member) Joined() bool { return m.quorum.joined.Load() }

// Voters returns the current voter set.
func (m *Member) Voters() raft.VoterSet { return m.quorum.voters() }

// HandleController queues a request for the controller, which only voters have. send is called once, after the records
// that the response depends on are committed. conn ends with the request's connection; losing a heartbeat connection
// triggers a check of whether the broker is down.
func (m *Member) HandleController(conn context.Context, request kmsg.Request, send exec.Send) {
	if heartbeat, ok := request.(*kmsg.BrokerHeartbeatRequest); ok {
		m.suspects.heard(conn, contact{ident.NodeID(heartbeat.BrokerID), heartbeat.BrokerEpoch})
	}
	m.controller.decide(request, send)
}
