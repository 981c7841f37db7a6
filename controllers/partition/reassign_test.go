package partition

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func anyNode(ident.NodeID) bool { return true }

// observed plays an operator that looks at each of the states in turn, and returns the events that it would write, as
// reason and message, with those of a replica that left the ISR for another reason than a move.
func observed(t *testing.T, book *cluster.FactBook, states ...metadata.Partition) (told []string, last hwv1alpha1.PartitionStatus) {
	t.Helper()
	p := member(0, nil)
	for i, state := range states {
		p.Spec.ReplicationFactor, p.Spec.Assignment = nil, brokerlist.Of(state.Target())
		delta := metadata.NewDelta(image(1, nil))
		change := &metadata.PartitionChangeRecord{
			TopicID: topicID, Replicas: state.Replicas, ISR: state.ISR, AddingReplicas: state.Adding, RemovingReplicas: state.Removing,
			Directories: make([]ident.UUID, len(state.Replicas)), Leader: state.Leader, LeaderRecoveryState: metadata.NoLeaderRecoveryChanged,
		}
		metadata.Pinned.Stamp(change)
		for range i + 1 { // so that the partition epoch rises
			if err := delta.Replay(change); err != nil {
				t.Fatal(err)
			}
		}
		f := facts{p: &p, leftAfter: -1, flapping: DefaultFlapping, defaultMinISR: 1, now: metav1.NewTime(time.Unix(int64(100*i), 0)), told: book}
		f.state.Image = delta.Image(ident.Offset(100+i), 1)
		f.judge([]hwv1alpha1.Partition{p}, true)
		next := status(f)
		for _, e := range events(&p.Status, &next, f.committed(), &f) {
			if !slices.Contains([]string{hwv1alpha1.EventLeaderElected, hwv1alpha1.EventPartitionCreated}, e.Reason) {
				told = append(told, e.Reason+": "+e.Message)
			}
		}
		if s, shrunk := newShrink(&p.Status, &next, f.now.Time); shrunk {
			told = append(told, fmt.Sprintf("ISRShrunk: %v", s.left))
		}
		p.Status = next
	}
	return told, p.Status
}

func TestEventsTellTheOrderOfAMove(t *testing.T) {
	ids := func(list ...ident.NodeID) []ident.NodeID { return list }
	start := metadata.Partition{Replicas: ids(0, 1), ISR: ids(0, 1)}
	moving := metadata.Partition{Replicas: ids(0, 2, 1), ISR: ids(0, 1), Adding: ids(2), Removing: ids(1)}
	joined := metadata.Partition{Replicas: ids(0, 2, 1), ISR: ids(0, 1, 2), Adding: ids(2), Removing: ids(1)}
	done := metadata.Partition{Replicas: ids(0, 2), ISR: ids(0, 2)}
	for name, c := range map[string]struct {
		states []metadata.Partition
		want   []string
		reason string
	}{
		"seen from its start": {
			[]metadata.Partition{start, moving, done},
			[]string{"ReassignmentStarted: adding 2, removing 1", "ISRExpanded: ISR is [0, 2]: broker 2 joined", "ReassignmentCompleted: reassigned from brokers 0, 1 to 0, 2 after 1m40s"},
			hwv1alpha1.ReasonReassigned,
		},
		"one replica after the other": {
			[]metadata.Partition{start, moving, joined, done, done},
			[]string{"ReassignmentStarted: adding 2, removing 1", "ISRExpanded: ISR is [0, 1, 2]: broker 2 joined", "ReassignmentCompleted: reassigned from brokers 0, 1 to 0, 2 after 3m20s"},
			hwv1alpha1.ReasonReassigned,
		},
		"nothing was seen of it but its end": {
			[]metadata.Partition{start, done},
			[]string{"ReassignmentStarted: adding 2, removing 1", "ISRExpanded: ISR is [0, 2]: broker 2 joined", "ReassignmentCompleted: reassigned from brokers 0, 1 to 0, 2 immediately"},
			hwv1alpha1.ReasonReassigned,
		},
		"another one begins before the end was seen": {
			[]metadata.Partition{start, moving, {Replicas: ids(1, 0, 2), ISR: ids(0, 2), Adding: ids(1), Removing: ids(2)}, {Replicas: ids(1, 0), ISR: ids(0, 1)}},
			[]string{"ReassignmentStarted: adding 2, removing 1", "ReassignmentCompleted: reassigned from brokers 0, 1 to 0, 2 after 1m40s", "ReassignmentStarted: adding 1, removing 2",
				"ISRExpanded: ISR is [0, 2]: broker 2 joined", "ISRExpanded: ISR is [0, 1]: broker 1 joined", "ReassignmentCompleted: reassigned from brokers 0, 2 to 1, 0 after 3m20s"},
			hwv1alpha1.ReasonReassigned,
		},
		"taken back": {
			[]metadata.Partition{start, joined, start},
			[]string{"ReassignmentStarted: adding 2, removing 1", "ISRExpanded: ISR is [0, 1, 2]: broker 2 joined", "ReassignmentCancelled: cancelled after 1m40s: the replicas are on brokers 0, 1"},
			hwv1alpha1.ReasonCancelled,
		},
		"another target on the way": {
			[]metadata.Partition{start, moving, {Replicas: ids(0, 1, 2), ISR: ids(0, 1), Adding: ids(2)}, {Replicas: ids(0, 1, 2), ISR: ids(0, 1, 2)}},
			[]string{"ReassignmentStarted: adding 2, removing 1", "ReassignmentStarted: adding 2, removing none", "ISRExpanded: ISR is [0, 1, 2]: broker 2 joined",
				"ReassignmentCompleted: reassigned from brokers 0, 1 to 0, 1, 2 after 3m20s"},
			hwv1alpha1.ReasonReassigned,
		},
		"a replica falls out of the ISR meanwhile": {
			[]metadata.Partition{start, joined, {Replicas: ids(0, 2, 1), ISR: ids(0, 2), Adding: ids(2), Removing: ids(1)}, start},
			[]string{"ReassignmentStarted: adding 2, removing 1", "ISRExpanded: ISR is [0, 1, 2]: broker 2 joined", "ISRShrunk: [1]",
				"ISRExpanded: ISR is [0, 1]: broker 1 joined", "ReassignmentCancelled: cancelled after 3m20s: the replicas are on brokers 0, 1"},
			hwv1alpha1.ReasonCancelled,
		},
		"another order": {
			[]metadata.Partition{start, {Replicas: ids(1, 0), ISR: ids(0, 1)}}, nil, hwv1alpha1.ReasonNotReassigning,
		},
	} {
		t.Run(name, func(t *testing.T) {
			got, last := observed(t, cluster.NewFactBook(), c.states...)
			if !slices.Equal(got, c.want) {
				t.Errorf("events\n  %s\nwant\n  %s", strings.Join(got, "\n  "), strings.Join(c.want, "\n  "))
			}
			for _, condition := range last.Conditions {
				if condition.Type == hwv1alpha1.PartitionReassigning && (condition.Status != metav1.ConditionFalse || condition.Reason != c.reason) {
					t.Errorf("Reassigning is %s, %s: %s", condition.Status, condition.Reason, condition.Message)
				}
			}
		})
	}
}

func TestCopyIsPendingUntilItsNodeSaysThatItIsGone(t *testing.T) {
	ids := func(list ...ident.NodeID) []ident.NodeID { return list }
	key := ident.TopicPartition{Topic: topicID}
	start, done := metadata.Partition{Replicas: ids(0, 1), ISR: ids(0, 1)}, metadata.Partition{Replicas: ids(0, 2), ISR: ids(0, 2)}
	deleted := func(epoch int32) nodeapi.Fact {
		return nodeapi.Fact{Kind: nodeapi.ReplicaDeleted, TopicID: topicID, Replica: 1, PartitionEpoch: epoch}
	}
	for name, c := range map[string]struct {
		tell func(book *cluster.FactBook)
		gone bool
	}{
		"nothing was told":                        {func(*cluster.FactBook) {}, false},
		"it deleted the copy":                     {func(b *cluster.FactBook) { b.Add(1, ident.UUID{}, deleted(2)) }, true},
		"it deleted an earlier copy":              {func(b *cluster.FactBook) { b.Add(1, ident.UUID{}, deleted(1)) }, false},
		"another node deleted one":                {func(b *cluster.FactBook) { b.Add(2, ident.UUID{}, deleted(2)) }, false},
		"it has none, later":                      {func(b *cluster.FactBook) { b.Settled(1, 150, nil) }, true},
		"it has none, by metadata of before":      {func(b *cluster.FactBook) { b.Settled(1, 100, nil) }, false},
		"it has not looked":                       {func(b *cluster.FactBook) { b.Settled(1, 0, nil) }, false},
		"it has one still":                        {func(b *cluster.FactBook) { b.Settled(1, 150, []nodeapi.Leftover{{TopicID: key.Topic}}) }, false},
		"it has one still, of another index":      {func(b *cluster.FactBook) { b.Settled(1, 150, []nodeapi.Leftover{{TopicID: key.Topic, Index: 1}}) }, true},
		"another one has none":                    {func(b *cluster.FactBook) { b.Settled(0, 150, nil) }, false},
		"it deleted one that an earlier one left": {func(b *cluster.FactBook) { b.Add(1, ident.UUID{}, deleted(-1)) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			book := cluster.NewFactBook()
			c.tell(book)
			told, last := observed(t, book, start, done, done)
			removed := slices.Contains(told, "ReplicaRemoved: deleted the replica data on broker 1")
			if pending := slices.ContainsFunc(last.PendingDeletion, func(d hwv1alpha1.DeletionStatus) bool { return d.ID == 1 }); pending == c.gone || removed != c.gone {
				t.Errorf("pending %v, events %q", last.PendingDeletion, told)
			}
		})
	}
	t.Run("it comes back before", func(t *testing.T) {
		told, last := observed(t, cluster.NewFactBook(), start, done, start)
		if slices.ContainsFunc(last.PendingDeletion, func(d hwv1alpha1.DeletionStatus) bool { return d.ID == 1 }) || slices.Contains(told, "ReplicaRemoved: deleted the replica data on broker 1") {
			t.Errorf("pending %v, events %q", last.PendingDeletion, told)
		}
	})
	t.Run("who waits is told", func(t *testing.T) {
		book := cluster.NewFactBook()
		observed(t, book, start, done)
		if gone := book.Settled(1, 100, nil); len(gone) != 0 {
			t.Errorf("by metadata of before: %v", gone)
		}
		if gone := book.Settled(1, 101, nil); !slices.Equal(gone, []ident.TopicPartition{key}) {
			t.Errorf("as of the change: %v", gone)
		}
		if gone := book.Settled(1, 102, nil); len(gone) != 0 {
			t.Errorf("once more: %v", gone)
		}
	})
}

func TestBlockedMoveNamesTheNode(t *testing.T) {
	ids := func(list ...ident.NodeID) []ident.NodeID { return list }
	p := member(0, nil)
	state := func(adding ident.NodeID, fenced bool, leader ident.NodeID) hwv1alpha1.PartitionStatus {
		delta := metadata.NewDelta(image(1, nil))
		records := []metadata.Record{&metadata.PartitionChangeRecord{
			TopicID: topicID, Replicas: ids(0, adding), ISR: ids(0), AddingReplicas: ids(adding), Directories: make([]ident.UUID, 2), Leader: leader,
			LeaderRecoveryState: metadata.NoLeaderRecoveryChanged,
		}}
		if fenced {
			records = append(records, &metadata.BrokerRegistrationChangeRecord{BrokerID: adding, BrokerEpoch: 1, Fenced: metadata.Fence})
		}
		for _, r := range records {
			metadata.Pinned.Stamp(r)
			if err := delta.Replay(r); err != nil {
				t.Fatal(err)
			}
		}
		f := facts{p: &p, leftAfter: -1, flapping: DefaultFlapping, defaultMinISR: 1, told: told{}}
		f.state.Image = delta.Image(100, 1)
		f.judge([]hwv1alpha1.Partition{p}, true)
		return status(f)
	}
	for _, c := range []struct {
		status          hwv1alpha1.PartitionStatus
		reason, message string
	}{
		{state(2, false, 0), hwv1alpha1.ReasonMoving, "adding 2 (40% copied)"},
		{state(2, true, 0), hwv1alpha1.ReasonBlocked, "adding 2 (40% copied); blocked: broker 2 is fenced"},
		{state(7, false, 0), hwv1alpha1.ReasonBlocked, "adding 7; blocked: broker 7 is not registered"},
		{state(2, false, ident.NoNode), hwv1alpha1.ReasonBlocked, "adding 2 (40% copied); blocked: the partition has no leader to replicate from"},
	} {
		i := slices.IndexFunc(c.status.Conditions, func(c metav1.Condition) bool { return c.Type == hwv1alpha1.PartitionReassigning })
		if got := c.status.Conditions[i]; got.Status != metav1.ConditionTrue || got.Reason != c.reason || got.Message != c.message {
			t.Errorf("%s %s %q, want %s %q", got.Status, got.Reason, got.Message, c.reason, c.message)
		}
		if conditionStatus(&c.status, hwv1alpha1.PartitionInSync) != metav1.ConditionTrue || c.status.Replicas[1].State != hwv1alpha1.ReplicaAdding {
			t.Errorf("a replica that is being added is missed: %+v", c.status)
		}
	}
}

// An operator that dies between an event and the status is followed by one that may see a later state: the end of the
// move, or that and a change of the ISR besides. The events are the same ones.
func TestMoveIsToldOnceThoughTheOperatorDiesBeforeItsStatus(t *testing.T) {
	ids := func(list ...ident.NodeID) []ident.NodeID { return list }
	states := []metadata.Partition{
		{Replicas: ids(0, 1), ISR: ids(0, 1)},
		{Replicas: ids(0, 2, 1), ISR: ids(0, 1), Adding: ids(2), Removing: ids(1)},
		{Replicas: ids(0, 2), ISR: ids(0, 2)},
		{Replicas: ids(0, 2), ISR: ids(0)},
	}
	p := member(0, nil)
	look := func(n int) (next hwv1alpha1.PartitionStatus, keys map[string]string) {
		state := states[n]
		delta := metadata.NewDelta(image(1, nil))
		change := &metadata.PartitionChangeRecord{
			TopicID: topicID, Replicas: state.Replicas, ISR: state.ISR, AddingReplicas: state.Adding, RemovingReplicas: state.Removing,
			Directories: make([]ident.UUID, len(state.Replicas)), LeaderRecoveryState: metadata.NoLeaderRecoveryChanged,
		}
		metadata.Pinned.Stamp(change)
		for range n + 1 {
			if err := delta.Replay(change); err != nil {
				t.Fatal(err)
			}
		}
		book := cluster.NewFactBook()
		if n >= 2 {
			book.Add(1, ident.UUID{}, nodeapi.Fact{Kind: nodeapi.ReplicaDeleted, TopicID: topicID, Replica: 1, PartitionEpoch: 3})
		}
		f := facts{p: &p, leftAfter: -1, flapping: DefaultFlapping, defaultMinISR: 1, now: metav1.NewTime(time.Unix(int64(100*n), 0)), told: book}
		f.state.Image = delta.Image(ident.Offset(100+n), 1)
		f.judge([]hwv1alpha1.Partition{p}, true)
		next = status(f)
		keys = map[string]string{}
		for _, e := range events(&p.Status, &next, f.committed(), &f) {
			if strings.HasPrefix(e.Reason, "Reassignment") || e.Reason == hwv1alpha1.EventReplicaRemoved {
				keys[e.Reason] = e.Key
			}
		}
		return next, keys
	}
	p.Status, _ = look(0)
	told := map[string]string{}
	for _, n := range []int{1, 2, 3} { // none of them writes its status
		_, keys := look(n)
		for reason, key := range keys {
			if before, known := told[reason]; known && before != key {
				t.Errorf("state %d: another %s, %q after %q", n, reason, key, before)
			}
			told[reason] = key
		}
	}
	if len(told) != 3 {
		t.Errorf("told %v", told)
	}
	p.Status, _ = look(1) // and from the status of the move on, its end
	_, second := look(2)
	_, third := look(3)
	if second[hwv1alpha1.EventReassignmentCompleted] == "" || second[hwv1alpha1.EventReassignmentCompleted] != third[hwv1alpha1.EventReassignmentCompleted] {
		t.Errorf("%v, then %v", second, third)
	}
}

// A node that is unregistered in the middle of a move never gets its copy, and the controller takes no assignment that
// names it: where the spec leaves the choice, another one is chosen.
func TestUnregisteredNodesAreNotWaitedForWhereTheSpecLeavesTheChoice(t *testing.T) {
	ids := func(list ...ident.NodeID) []ident.NodeID { return list }
	for name, c := range map[string]struct {
		factor           int32
		replicas, adding []ident.NodeID
		want             []int32
	}{
		"it was being added":                {2, ids(0, 7), ids(7), []int32{0, 2}},
		"and the factor is set back":        {1, ids(0, 7), ids(7), []int32{0}},
		"it had a copy, and one more comes": {3, ids(0, 7), nil, []int32{0, 1, 2}},
		"it had a copy":                     {2, ids(0, 7), nil, nil},
		"all that are added are there":      {2, ids(0, 2), ids(2), nil},
	} {
		p := member(0, func(p *hwv1alpha1.Partition) {
			p.Spec.ReplicationFactor, p.Status.TopicID = ptr(c.factor), topicID.String()
		})
		delta := metadata.NewDelta(image(1, nil))
		r := &metadata.PartitionChangeRecord{TopicID: topicID, Replicas: c.replicas, ISR: ids(0), AddingReplicas: c.adding, Directories: make([]ident.UUID, 2), LeaderRecoveryState: metadata.NoLeaderRecoveryChanged}
		metadata.Pinned.Stamp(r)
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
		im := delta.Image(100, 1)
		got, tooFew := newFamily("t", []hwv1alpha1.Partition{p}, im).planMove(&p, im, anyNode)
		if tooFew != nil || !slices.Equal(slices.Sorted(slices.Values(got)), c.want) {
			t.Errorf("%s: %v, %v, want %v", name, got, tooFew, c.want)
		}
	}
	p := member(0, func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor = ptr(int32(5)) })
	im := image(1, nil)
	if _, tooFew := newFamily("t", []hwv1alpha1.Partition{p}, im).planMove(&p, im, func(id ident.NodeID) bool { return id < 2 }); tooFew == nil || !strings.Contains(tooFew.Error(), "5 exceeds the 2 available brokers") {
		t.Errorf("two of the three nodes stay: %v", tooFew)
	}
}

// placed is an image of five nodes and two partitions, of which the first is as said. Its leader stays, in a new epoch.
func placed(t *testing.T, state metadata.Partition) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(image(2, nil))
	for _, r := range []metadata.Record{
		&metadata.RegisterBrokerRecord{BrokerID: 3, BrokerEpoch: 1}, &metadata.RegisterBrokerRecord{BrokerID: 4, BrokerEpoch: 1},
		&metadata.PartitionChangeRecord{
			TopicID: topicID, Replicas: state.Replicas, ISR: state.ISR, AddingReplicas: state.Adding, RemovingReplicas: state.Removing,
			Directories: make([]ident.UUID, len(state.Replicas)), LeaderRecoveryState: metadata.NoLeaderRecoveryChanged,
		},
	} {
		metadata.Pinned.Stamp(r)
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(100, 1)
}

func TestFactorThatChangesInAMoveKeepsTheCopiesThatAreThere(t *testing.T) {
	type ids = []ident.NodeID
	for name, c := range map[string]struct {
		state metadata.Partition
		want  []int32
	}{
		"back from two":                  {metadata.Partition{Replicas: ids{0, 1, 2}, ISR: ids{0}, Removing: ids{2}}, []int32{0, 1, 2}},
		"back from five":                 {metadata.Partition{Replicas: ids{0, 1, 2, 3, 4}, ISR: ids{0, 1, 2, 3}, Adding: ids{3, 4}}, []int32{0, 1, 2}},
		"not as few":                     {metadata.Partition{Replicas: ids{0, 1, 2, 3}, ISR: ids{0, 2, 3}, Removing: ids{2, 3}}, []int32{0, 2, 3}},
		"one that stays is unregistered": {metadata.Partition{Replicas: ids{0, 9, 2, 1}, ISR: ids{0, 1, 2}, Adding: ids{2}, Removing: ids{1}}, []int32{0, 2, 1}},
	} {
		p, im := member(0, nil), placed(t, c.state)
		if got, err := newFamily("t", []hwv1alpha1.Partition{p}, im).planMove(&p, im, anyNode); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, %v, want %v", name, got, err, c.want)
		}
	}
}

func TestABrokerThatIsBeingRemovedDoesNotCountTowardsAHigherFactor(t *testing.T) {
	type ids = []ident.NodeID
	for name, c := range map[string]struct {
		state    metadata.Partition
		rejected bool
	}{
		"not on that broker":     {metadata.Partition{Replicas: ids{0, 1}, ISR: ids{0, 1}}, true},
		"still on it":            {metadata.Partition{Replicas: ids{0, 2}, ISR: ids{0, 2}}, true},
		"leaving it":             {metadata.Partition{Replicas: ids{0, 1, 2}, ISR: ids{0, 2}, Adding: ids{1}, Removing: ids{2}}, true},
		"a decrease is reverted": {metadata.Partition{Replicas: ids{0, 1, 2}, ISR: ids{0, 2}, Removing: ids{2}}, false},
		"a decrease":             {metadata.Partition{Replicas: ids{0, 1, 2, 3}, ISR: ids{0, 1, 2, 3}}, false},
	} {
		p, im := member(0, nil), placed(t, c.state)
		if got, err := newFamily("t", []hwv1alpha1.Partition{p}, im).planMove(&p, im, func(id ident.NodeID) bool { return id < 2 }); (err != nil) != c.rejected {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func TestOnlyTheFactorOfAnAcceptedIndexZeroMovesOthers(t *testing.T) {
	for name, c := range map[string]struct {
		edit  func(*hwv1alpha1.Partition)
		moves bool
	}{
		"a factor":           {func(*hwv1alpha1.Partition) {}, true},
		"an assignment":      {func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor, p.Spec.Assignment = nil, []int32{0} }, false},
		"of a deleted topic": {func(p *hwv1alpha1.Partition) { p.Status.TopicID = "another" }, false},
		"an invalid spec":    {func(p *hwv1alpha1.Partition) { p.Spec.Config = map[string]hwv1alpha1.ConfigValue{"no.such": "1"} }, false},
	} {
		all := []hwv1alpha1.Partition{member(0, func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor = ptr(int32(1)); c.edit(p) }), member(1, nil)}
		im := image(2, nil)
		if got := newFamily("t", all, im).planFor(&all[1], im, anyNode).Move; (got != nil) != c.moves {
			t.Errorf("%s: index 1 plans %+v", name, got)
		}
	}
}

func TestTheAssignmentOfIndexZeroRaisesTheFactorOfOthersAndHoldsAHigherOne(t *testing.T) {
	im := image(2, nil)
	topic, _ := im.Topic("t")
	partition, _ := topic.Partition(1)
	for size := 1; size <= len(partition.Replicas)+1; size++ {
		assign := func(p *hwv1alpha1.Partition) {
			p.Spec.ReplicationFactor, p.Spec.Assignment = nil, []int32{0, 1, 2, 3}[:size]
		}
		all := []hwv1alpha1.Partition{member(0, assign), member(1, nil)}
		factor, held := newFamily("t", all, im).wantedFactor(&all[1], im)
		if lower := size < len(partition.Replicas); lower && (factor != 0 || len(held) != 1) || !lower && (int(factor) != size || held != nil) {
			t.Errorf("an assignment of %d beside %d replicas: factor %d, held %v", size, len(partition.Replicas), factor, held)
		}
	}
}

// Scripts wait for Reassigning=False and then take the old node away.
func TestReassigningIsNotFalseBetweenTheSpecAndItsMove(t *testing.T) {
	for name, known := range map[string]*metadata.Image{"metadata is known": image(1, nil), "it is not": nil} {
		w := watch(t)
		w.image = known
		w.p.Generation++
		w.p.Spec.ReplicationFactor = ptr(int32(2))
		if w.pass(); conditionStatus(&w.p.Status, hwv1alpha1.PartitionReassigning) != metav1.ConditionUnknown {
			t.Errorf("%s: %+v", name, w.p.Status.Conditions)
		}
		w.image = placed(t, metadata.Partition{Replicas: []ident.NodeID{0, 1}, ISR: []ident.NodeID{0, 1}})
		if w.pass(); conditionStatus(&w.p.Status, hwv1alpha1.PartitionReassigning) != metav1.ConditionFalse {
			t.Errorf("%s, moved: %+v", name, w.p.Status.Conditions)
		}
		if w.count(hwv1alpha1.EventLeaderElected) > 0 {
			t.Errorf("%s: the leader stayed: %v", name, w.events)
		}
	}
}

func TestProgressOfACopyEndsWithIt(t *testing.T) {
	book := cluster.NewFactBook()
	book.Add(0, ident.UUID{}, nodeapi.Fact{Kind: nodeapi.ReplicaCopying, TopicID: topicID, Replica: 2, Percent: 90})
	book.Add(2, ident.UUID{}, nodeapi.Fact{Kind: nodeapi.ReplicaDeleted, TopicID: topicID, Replica: 2, PartitionEpoch: 5})
	if percent, known := book.Copied(ident.TopicPartition{Topic: topicID}, 2); known {
		t.Errorf("%d%% of a deleted copy", percent)
	}
}

func (f family) planMove(p *hwv1alpha1.Partition, image *metadata.Image, mayHold func(ident.NodeID) bool) (replicas []int32, impossible error) {
	d := f.desired(p, image)
	d.Configs = nil
	planned := cmp.Or(topicplan.Plan(d, image, mayHold)...)
	if planned.Move == nil {
		return nil, planned.Impossible
	}
	return planned.Move.Replicas, nil
}
