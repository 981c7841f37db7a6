package simulator

import (
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// judged is a schedule that has come to its end in order, with one of its partitions.
type judged struct {
	*isrSim
	c      *isrChecker
	state  *metadata.Partition
	leader *isrNode
}

// change has the checker look at another state of the partition after its last one.
func (j judged) change(change func(p *metadata.Partition)) {
	next := *j.state
	next.Replicas, next.ISR, next.ELR = slices.Clone(next.Replicas), slices.Clone(next.ISR), slices.Clone(next.ELR)
	next.PartitionEpoch++
	change(&next)
	j.c.committed(j.state, &next, j.image)
}

// other is a node without a replica.
func (j judged) other() ident.NodeID {
	for _, n := range j.nodes {
		if !slices.Contains(j.state.Replicas, n.id) {
			return n.id
		}
	}
	return 99
}

func (j judged) replica() *isrReplica { return j.leader.replicas[j.c.p.index] }

// The checker reports each violation directly. No mutant reaches some of them, because it breaks another invariant first.
func TestEachBrokenInvariantIsSeen(t *testing.T) {
	for _, wrong := range []struct {
		what, want string
		do         func(j judged)
	}{
		{"nothing", "", func(j judged) { j.change(func(*metadata.Partition) {}) }},
		{"a removed replica is in sync again", "ValidISR: ", func(j judged) { j.change(func(p *metadata.Partition) { p.ISR = append(p.ISR, j.other()) }) }},
		{"a member twice", "ValidISR: ", func(j judged) { j.change(func(p *metadata.Partition) { p.ISR = append(p.ISR, p.ISR[0]) }) }},
		{"eligible without a replica", "ValidISR: ", func(j judged) { j.change(func(p *metadata.Partition) { p.ELR = []ident.NodeID{j.other()} }) }},
		{"eligible and in sync", "ValidISR: ", func(j judged) { j.change(func(p *metadata.Partition) { p.ELR = p.ISR[:1] }) }},
		{"the leader is not in sync", "ValidISR: ", func(j judged) {
			j.change(func(p *metadata.Partition) {
				p.ISR = slices.DeleteFunc(p.ISR, func(id ident.NodeID) bool { return id == p.Leader })
			})
		}},
		{"another leader in the same epoch", "ValidEpochs: ", func(j judged) {
			j.change(func(p *metadata.Partition) {
				p.Leader = p.ISR[slices.IndexFunc(p.ISR, func(id ident.NodeID) bool { return id != p.Leader })]
			})
		}},
		{"a leader epoch that goes back", "ValidEpochs: ", func(j judged) { j.change(func(p *metadata.Partition) { p.LeaderEpoch-- }) }},
		{"a partition epoch that stays", "ValidEpochs: ", func(j judged) { j.change(func(p *metadata.Partition) { p.PartitionEpoch-- }) }},
		{"a leader from nowhere", "ValidLeader: ", func(j judged) {
			j.change(func(p *metadata.Partition) {
				p.Leader, p.Replicas, p.ISR = j.other(), append(p.Replicas, j.other()), []ident.NodeID{j.other()}
				p.Directories = append(slices.Clone(p.Directories), ident.UUID{})
				p.LeaderEpoch++
			})
		}},
		{"members of whom nobody knows", "ValidControllerState: ", func(j judged) { j.check.members(j.c.p, j.state, metadata.Empty()) }},
		{"two leaders of an epoch", "SingleLeader: ", func(j judged) {
			j.c.elected(&isrNode{s: j.isrSim, id: j.other()}, j.c.logs[j.leader.id])
		}},
		{"a leader that lacks the last record", "LeaderCompleteness: ", func(j judged) {
			l := *j.c.logs[j.leader.id]
			l.entries = l.entries[:len(j.c.truth)-1]
			j.c.elected(j.leader, &l)
		}},
		{"a member that lacks the last record", "LeaderCandidateCompleteness: ", func(j judged) {
			l := *j.c.logs[j.leader.id]
			j.c.truth = append(j.c.truth, isrEntry{value: "more"})
			j.c.complete(j.replica(), &l)
		}},
		{"another record where one is committed", "CommittedStays: ", func(j judged) {
			l := *j.c.logs[j.leader.id]
			l.entries, l.agrees = slices.Clone(l.entries), 0
			l.entries[len(l.entries)-1].value = "another"
			j.c.compare(j.leader, &l, len(l.entries))
		}},
		{"two records at one place", "LogMatching: ", func(j judged) {
			e := j.c.truth[len(j.c.truth)-1]
			e.value = "another"
			j.c.logMatching(j.leader, ident.Offset(len(j.c.truth)-1), e)
		}},
		{"an acknowledgement of nothing", "AckedStays: ", func(j judged) { j.c.acknowledged(j.leader, ident.Offset(len(j.c.truth)), []string{"more"}) }},
		{"a latest offset that goes back", "MonotonicHighWatermark: ", func(j judged) {
			j.c.latest += 1000
			j.c.latestOffset(j.replica())
		}},
		{"a log cut below its high watermark", "Truncation: ", func(j judged) {
			j.c.fact(j.replica(), replication.Fact{Kind: replication.TruncatedBelowHW, From: 2, To: 1})
		}},
		{"deleted beyond what is committed", "Deletions: ", func(j judged) {
			before := ident.Offset(len(j.c.truth) + 1)
			j.c.deleted(j.replica(), replication.Deletion{LowWatermark: before}, before)
		}},
		{"what was deleted comes back", "Deletions: ", func(j judged) {
			j.c.toldStart[j.leader.id] = ident.Offset(len(j.c.truth) + 1)
			j.c.opened(j.replica())
		}},
	} {
		t.Run(wrong.what, func(t *testing.T) {
			s := newISRSim(ISROptions{Seed: 1, Disk: PageCache})
			s.run()
			if s.violation() != "" {
				t.Fatal(s.violation())
			}
			j := judged{s, s.parts[0].check, s.partition(s.parts[0]), s.leaderOf(s.parts[0])}
			wrong.do(j)
			if got := s.violation(); !strings.HasPrefix(got, wrong.want) || (got == "") != (wrong.want == "") {
				t.Errorf("found %q, want %q", got, wrong.want)
			}
		})
	}
}
