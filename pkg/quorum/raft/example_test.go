package raft_test

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// A single voter elects itself and commits a proposal. The caller applies the effects in the order of their fields and
// reports each result as an event. A record is committed only after the caller reports its flush.
func Example() {
	self := raft.ReplicaKey{ID: 1, DirectoryID: ident.UUID{1}}
	voters := raft.VoterSet{{Key: self}}
	store := &oneEpochLog{epoch: ident.UnknownEpoch}
	node, err := raft.New(raft.Config{Self: self}, store, raft.NoVote(), []raft.VotersAt{{Offset: raft.BootstrapOffset, Voters: voters}})
	check(err)

	var now ident.Instant
	// step applies the effects that occur in this example. With more voters, it would send effects.Replies and
	// effects.Sends after the writes. internal/storage/exec applies all effects.
	step := func(event raft.Event) {
		for queue := []raft.Event{event}; len(queue) > 0; queue = queue[1:] {
			var effects raft.Effects
			node.Step(now, queue[0], &effects)
			check(effects.Fatal) // The node must stop without applying any other effect.
			if vote := effects.SaveVote; vote != nil {
				fmt.Printf("sync the log, then save the vote: epoch %d, leader %d\n", vote.Epoch, vote.Leader)
			}
			if start := effects.LeaderStart; start != nil {
				// The first leader writes 3 control records: the leader change, kraft.version and the voters.
				store.epoch, store.end = start.Epoch, 3
				fmt.Println("append the start of epoch", start.Epoch)
				queue = append(queue, raft.AppendDone{End: store.end, Voters: []raft.VotersAt{{Offset: 2, Voters: start.Bootstrap}}})
			}
			if effects.FlushWanted {
				fmt.Println("flush below", store.end)
				queue = append(queue, raft.FlushDone{End: store.end})
			}
			if effects.HighWatermark != nil {
				fmt.Println("apply the records below", *effects.HighWatermark)
			}
		}
	}

	step(raft.Start{})
	for node.Role() != raft.Leader {
		now = node.NextDeadline()
		step(raft.Tick{})
	}

	// To propose, check and then append without a Step in between. The node never sees the record itself.
	check(node.CheckPropose(node.Epoch(), len("a record")))
	store.end++
	fmt.Println("append a proposal")
	step(raft.AppendDone{End: store.end})
	// Output:
	// sync the log, then save the vote: epoch 1, leader 1
	// append the start of epoch 1
	// flush below 3
	// apply the records below 3
	// append a proposal
	// flush below 4
	// apply the records below 4
}

// oneEpochLog is the LogView of a log that has no snapshot and at most one leader epoch.
type oneEpochLog struct {
	epoch ident.Epoch
	end   ident.Offset
}

func (l *oneEpochLog) StartOffset() ident.Offset { return 0 }
func (l *oneEpochLog) EndOffset() ident.Offset   { return l.end }
func (l *oneEpochLog) LatestEpoch() ident.Epoch  { return l.epoch }

func (l *oneEpochLog) EpochEndOffset(e ident.Epoch) (ident.Epoch, ident.Offset, bool) {
	return l.epoch, l.end, l.end > 0 && l.epoch <= e
}

func (l *oneEpochLog) OldestSnapshot() (raft.SnapshotID, bool) { return raft.SnapshotID{}, false }
func (l *oneEpochLog) LatestSnapshot() (raft.SnapshotID, bool) { return raft.SnapshotID{}, false }
func (l *oneEpochLog) IntactSnapshot() (raft.SnapshotID, bool) { return raft.SnapshotID{}, false }

func check(err error) {
	if err != nil {
		panic(err)
	}
}
