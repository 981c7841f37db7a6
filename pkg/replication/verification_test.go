package replication

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestReplicaReportsItsLogOnlyWhenVerifiedAndIntact(t *testing.T) {
	b := newBench(Config{})
	shrinking := func(partitionEpoch int32, lost ...ident.NodeID) MetadataChanged {
		both := []ident.NodeID{1, 2}
		return MetadataChanged{Leader: 2, LeaderEpoch: 5, PartitionEpoch: partitionEpoch, Replicas: both, ISR: both, Lost: lost, Verify: true}
	}
	cancelled := shrinking(5)
	cancelled.Verify = false
	for _, step := range []struct {
		name         string
		event        Event
		verify, send bool
		assignment   DirectoryAssignment
	}{
		{"the reassignment starts", shrinking(1), true, false, NoAssignment},
		{"the check finds corruption", CorruptionChanged{Corrupt: true}, false, true, AssignLost},
		{"the controller knows of it", shrinking(2, 1), false, true, NoAssignment},
		{"it is repaired during the check", CorruptionChanged{}, false, false, NoAssignment},
		{"the check ends", VerifyDone{}, false, true, AssignOnline},
		{"the controller knows of the repair", shrinking(3), false, true, AssignOnline},
		{"nothing changes", Tick{}, false, false, AssignOnline},
		{"the partition changes", shrinking(4), false, true, AssignOnline},
		{"the reassignment is cancelled", cancelled, false, true, NoAssignment},
		{"another one starts", shrinking(6), true, false, NoAssignment},
	} {
		b.step(step.event)
		if got := b.r.DirectoryAssignment(); b.out.Verify != step.verify || b.out.Directory != step.send || got != step.assignment {
			t.Fatalf("%s: verify %v, send %v, assignment %s", step.name, b.out.Verify, b.out.Directory, got)
		}
	}
}
