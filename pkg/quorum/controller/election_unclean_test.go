package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// logAt returns the position of a log with pairs of an epoch and its first offset.
func logAt(end ident.Offset, epochs ...int) logposition.Position {
	p := logposition.Position{End: end}
	for pair := range slices.Chunk(epochs, 2) {
		p.Epochs = append(p.Epochs, epoch.Entry{Epoch: ident.Epoch(pair[0]), Start: ident.Offset(pair[1])})
	}
	return p
}

// queried sends the heartbeat of a broker that supports reports, and returns the controller's queries.
func (h *harness) queried(id ident.NodeID, reports ...logposition.Report) []logposition.Query {
	h.t.Helper()
	return logposition.Queries(h.heartbeat(id, func(r *kmsg.BrokerHeartbeatRequest) { logposition.SetReports(r, reports) }))
}

// report responds to one round of queries with the same position, and returns their number.
func (h *harness) report(id ident.NodeID, position logposition.Position) int {
	h.t.Helper()
	var reports []logposition.Report
	for _, q := range h.queried(id) {
		reports = append(reports, logposition.Report{Query: q, Position: position})
	}
	h.queried(id, reports...)
	return len(reports)
}

// withhold lets time pass while the brokers send heartbeats without reports.
func (h *harness) withhold(d time.Duration, ids ...ident.NodeID) {
	h.t.Helper()
	for end := h.now.Add(d); h.now < end; {
		h.now = min(end, h.now.Add(250*time.Millisecond))
		for _, id := range ids {
			h.queried(id)
		}
		h.tick()
	}
}

func (h *harness) wantLeader(want ident.NodeID) {
	h.t.Helper()
	if p := h.partition("a", 0); p.Leader != want || (want != ident.NoNode) != (p.RecoveryState == metadata.Recovering) {
		h.t.Fatalf("got %s, want an unclean election of %d", show(p), want)
	}
}

// newOutage returns a controller whose topic "a" lost broker 1, its only in-sync replica. Brokers 2 and 3 are live.
func newOutage(t *testing.T, allowUnclean string, partitions int) *harness {
	h := newHarness(t, testConfig())
	h.start(1, 2, 3)
	h.createTopics(createRequest(manualWith("a", "unclean.leader.election.enable", allowUnclean, slices.Repeat([][]int32{{1, 2, 3}}, partitions)...)))
	h.fence(2, 3)
	h.queried(2)
	h.queried(3)
	h.fence(1)
	h.wantLeader(ident.NoNode)
	return h
}

func TestUncleanElectionChoosesByLastEpochThenLogEnd(t *testing.T) {
	for name, c := range map[string]struct {
		second, third logposition.Position
		want          ident.NodeID
	}{
		"longer log":  {logAt(10, 0, 0), logAt(11, 0, 0), 3},
		"later epoch": {logAt(100, 0, 0), logAt(60, 0, 0, 1, 50), 3},
		"tie":         {logAt(10, 0, 0), logAt(10, 0, 0), 2},
	} {
		t.Run(name, func(t *testing.T) {
			h := newOutage(t, "true", 1)
			h.report(2, c.second)
			h.wantLeader(ident.NoNode)
			h.report(3, c.third)
			h.wantLeader(c.want)
		})
	}
}

func TestLongerCorruptLogBeatsAShortIntactOne(t *testing.T) {
	h := newOutage(t, "true", 1)
	h.report(3, logAt(5, 0, 0))
	h.assign(3, ident.LostDirectory, h.tp("a", 0))
	corrupt := logAt(100, 0, 0)
	corrupt.Corrupt = 1
	if h.report(3, corrupt) != 1 {
		t.Fatal("the report from before the corruption was kept")
	}
	h.report(2, logAt(10, 0, 0))
	h.wantLeader(3)
}

func TestElectLeadersWaitsForPositions(t *testing.T) {
	h := newOutage(t, "false", 1)
	if queries := h.queried(2); queries != nil {
		t.Fatalf("queries %v without an election", queries)
	}
	request := electRequest(uncleanElection, "a", 0)
	if got := h.elect(request); h.c.PrepareElections(h.now, request) || !slices.Equal(got, []string{"a-0=REQUEST_TIMED_OUT"}) {
		t.Fatalf("decided without positions: %v", got)
	}
	h.report(2, logAt(10, 0, 0))
	h.report(3, logAt(11, 0, 0))
	h.wantLeader(ident.NoNode) // reports alone permit nothing
	if !h.c.PrepareElections(h.now, request) {
		t.Fatal("still waiting with all positions")
	}
	h.elect(request)
	h.wantLeader(3)
}

func TestWaitForASilentReplicaIsBounded(t *testing.T) {
	h := newOutage(t, "true", 1)
	h.report(3, logAt(10, 0, 0))
	h.withhold(PositionTimeout-time.Millisecond, 2, 3)
	h.wantLeader(ident.NoNode)
	if deadline := h.c.NextDeadline(); deadline != h.now.Add(time.Millisecond) {
		t.Fatalf("the next tick is due in %s", deadline.Sub(h.now))
	}
	h.withhold(time.Millisecond, 2, 3)
	h.wantLeader(3)
	if len(h.c.surveys) > 0 {
		t.Error("the survey outlives its election")
	}
}

func TestStallOfTheControllerDoesNotEndTheWait(t *testing.T) {
	h := newOutage(t, "true", 1)
	h.report(2, logAt(10, 0, 0))
	h.now = h.now.Add(2 * PositionTimeout)
	h.tick()
	h.report(3, logAt(11, 0, 0))
	h.wantLeader(3)
}

func TestElectionDoesNotWaitForABrokerThatCannotReport(t *testing.T) {
	for name, end := range map[string]func(*harness){
		"earlier release": func(h *harness) { h.heartbeat(2, nil) },
		"fenced": func(h *harness) {
			h.heartbeat(2, func(r *kmsg.BrokerHeartbeatRequest) { r.WantFence = true; logposition.SetReports(r, nil) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newOutage(t, "true", 1)
			h.report(3, logAt(10, 0, 0))
			end(h)
			h.tick()
			h.wantLeader(3)
		})
	}
}

func TestReportsOfEarlierEpochsAreDiscarded(t *testing.T) {
	h := newOutage(t, "true", 1)
	stale := logposition.Report{Query: h.queried(2)[0], Position: logAt(99, 0, 0)}
	stale.LeaderEpoch--
	if len(h.queried(2, stale)) != 1 {
		t.Fatal("accepted a report of an earlier leader epoch")
	}
	h.report(2, logAt(99, 0, 0))
	h.crash(2, 2, false)
	h.report(3, logAt(20, 0, 0))
	h.wantLeader(ident.NoNode) // broker 2 is starting
	if h.report(2, logAt(10, 0, 0)) != 1 {
		t.Fatal("kept a report of an earlier broker epoch")
	}
	h.wantLeader(3)
}

func TestNewControllerCollectsPositionsAgain(t *testing.T) {
	h := newOutage(t, "true", 1)
	h.report(3, logAt(11, 0, 0))
	h.c.Resign()
	h.lead(2)
	h.report(2, logAt(10, 0, 0))
	h.wantLeader(ident.NoNode)
	h.report(3, logAt(11, 0, 0))
	h.wantLeader(3)
}

func TestManyLeaderlessPartitionsAreSurveyedInRounds(t *testing.T) {
	const partitions = 4*logposition.MaxPerHeartbeat + 1
	h := newOutage(t, "true", partitions)
	for remaining := partitions; remaining > 0; remaining -= logposition.MaxPerHeartbeat {
		for _, id := range []ident.NodeID{2, 3} {
			if n := h.report(id, logAt(ident.Offset(id), 0, 0)); n != min(remaining, logposition.MaxPerHeartbeat) {
				t.Fatalf("%d queries with %d partitions remaining", n, remaining)
			}
		}
	}
	for index := range int32(partitions) {
		if p := h.partition("a", index); p.Leader != 3 {
			t.Fatalf("partition %d: %s", index, show(p))
		}
	}
}

func TestLastKnownLeaderYieldsOnlyToALogThatContainsItsOwn(t *testing.T) {
	for name, c := range map[string]struct {
		last  *logposition.Position // nil for an earlier release
		other logposition.Position
		want  ident.NodeID
	}{
		"it lost its tail":                    {new(logAt(90, 0, 0)), logAt(100, 0, 0), 2},
		"it lost a whole epoch":               {new(logAt(40, 0, 0)), logAt(60, 0, 0, 1, 50), 2},
		"it lost nothing":                     {new(logAt(100, 0, 0)), logAt(100, 0, 0), 1},
		"the other has a divergent tail":      {new(logAt(100, 0, 0)), logAt(160, 0, 0, 1, 50), 1},
		"the last leader reports no position": {nil, logAt(100, 0, 0), 1},
		"it has deleted all its records":      {new(logAt(100)), logAt(100, 0, 0), 1},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, testConfig())
			h.trio("2")
			h.fence(3)
			h.crash(2, 2, false)
			h.crash(1, 2, false)
			if c.last != nil {
				h.report(1, *c.last) // the first to return waits for broker 2, which is starting
			} else {
				h.unfence(1)
			}
			h.wantLeader(ident.NoNode)
			h.report(2, c.other)
			h.wantLeader(c.want)
		})
	}
}

func TestDesignatedElectionRequiresTheStateThatWasConfirmed(t *testing.T) {
	for name, c := range map[string]struct {
		leader  ident.NodeID
		between func(*harness, *kmsg.ElectLeadersRequest)
		want    string
	}{
		"unchanged":             {3, func(*harness, *kmsg.ElectLeadersRequest) {}, "a-0=NONE"},
		"replica is down":       {1, func(*harness, *kmsg.ElectLeadersRequest) {}, "a-0=ELIGIBLE_LEADERS_NOT_AVAILABLE"},
		"not a replica":         {9, func(*harness, *kmsg.ElectLeadersRequest) {}, "a-0=ELIGIBLE_LEADERS_NOT_AVAILABLE"},
		"leader returned":       {3, func(h *harness, _ *kmsg.ElectLeadersRequest) { h.unfence(1) }, "a-0=ELECTION_NOT_NEEDED"},
		"leader came and went":  {3, func(h *harness, _ *kmsg.ElectLeadersRequest) { h.unfence(1); h.fence(1) }, "a-0=INVALID_UPDATE_VERSION"},
		"candidate restarted":   {3, func(h *harness, _ *kmsg.ElectLeadersRequest) { h.crash(3, 2, false); h.unfence(3) }, "a-0=INVALID_UPDATE_VERSION"},
		"another replica is up": {3, func(h *harness, _ *kmsg.ElectLeadersRequest) { h.unfence(2) }, "a-0=INVALID_UPDATE_VERSION"},
		"two partitions":        {3, func(_ *harness, r *kmsg.ElectLeadersRequest) { r.Topics[0].Partitions = []int32{0, 1} }, "INVALID_REQUEST"},
		"no designation":        {3, func(_ *harness, r *kmsg.ElectLeadersRequest) { r.UnknownTags = kmsg.Tags{} }, "INVALID_REQUEST"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newOutage(t, "false", 2)
			if name == "another replica is up" {
				h.fence(2)
			}
			topic, _ := h.committed.Topic("a")
			request := logposition.DesignationRequest(h.committed, topic, 0, c.leader)
			c.between(h, request)
			switch got := h.elect(request); {
			case !slices.Equal(got, []string{c.want}):
				t.Fatalf("got %v, want %s", got, c.want)
			case c.want == "a-0=NONE":
				h.wantLeader(c.leader)
			case len(h.log) > 0:
				t.Fatalf("a rejected election wrote %s", kinds(h.log))
			}
		})
	}
}
