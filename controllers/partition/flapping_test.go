package partition

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Exits are none: these tests show differences only.
func (told) Exits(ident.TopicPartition, ident.NodeID, int32, int32) []nodeapi.Fact { return nil }

// watched is one Partition, its committed state, and an operator that passes over it at the test's times.
type watched struct {
	t      *testing.T
	p      hwv1alpha1.Partition
	image  *metadata.Image
	told   nodeFacts
	now    time.Time
	offset ident.Offset

	written []time.Time
	events  map[string]string // by what makes their names, so that a repeat is none
	dies    func() bool       // between the events and the status
}

func watch(t *testing.T) *watched {
	w := &watched{t: t, p: member(0, func(p *hwv1alpha1.Partition) { p.Spec.MinInSyncReplicas = ptr(int32(2)) }), image: image(1, map[string]string{"min.insync.replicas": "2"}),
		told: cluster.NewFactBook(), now: time.Unix(10_000, 0), offset: 10, events: map[string]string{}, dies: func() bool { return false }}
	w.pass()
	w.written = nil
	return w
}

// commit is a change of the partition. Who left an ISR that is too small now is eligible to lead (KIP-966).
func (w *watched) commit(leader ident.NodeID, isr ...ident.NodeID) {
	w.t.Helper()
	record := &metadata.PartitionChangeRecord{TopicID: topicID, ISR: isr, Leader: leader, LeaderRecoveryState: metadata.NoLeaderRecoveryChanged, EligibleLeaderReplicas: []ident.NodeID{}}
	if len(isr) < 2 {
		for _, id := range []ident.NodeID{0, 1, 2} {
			if !slices.Contains(isr, id) {
				record.EligibleLeaderReplicas = append(record.EligibleLeaderReplicas, id)
			}
		}
	}
	w.replay(record)
}

func (w *watched) replay(record metadata.Record) {
	w.t.Helper()
	delta := metadata.NewDelta(w.image)
	metadata.Pinned.Stamp(record)
	if err := delta.Replay(record); err != nil {
		w.t.Fatal(err)
	}
	w.offset++
	w.image = delta.Image(w.offset, 1)
}

// pass does what tell does, but for the waiting for reasons.
func (w *watched) pass() {
	w.t.Helper()
	f := facts{p: &w.p, leftAfter: -1, defaultMinISR: 1, now: metav1.NewTime(w.now.Truncate(time.Second)), told: w.told, flapping: DefaultFlapping}
	f.state.Image = w.image
	f.judge([]hwv1alpha1.Partition{w.p}, true)
	next := status(f)
	before := w.p.Status
	w.p.Status = next
	if again := status(f); !equality.Semantic.DeepEqual(again, next) {
		w.t.Fatalf("reckoned once:  %+v\nreckoned again: %+v", next, again)
	}
	w.p.Status = before
	if s, shrunk := newShrink(&w.p.Status, &next, w.now); shrunk {
		e := shrinkEvent(next.TopicID, s, next.Replicas)
		w.events[e.Reason+" "+e.Key] = e.Message
	}
	if equality.Semantic.DeepEqual(w.p.Status, next) || f.flapping.hold(&w.p.Status, &next, w.now) > 0 {
		return
	}
	for _, e := range events(&w.p.Status, &next, f.committed(), &f) {
		w.events[e.Reason+" "+e.Key] = e.Message
	}
	if w.dies() {
		return
	}
	w.p.Status = next
	w.written = append(w.written, w.now)
}

// after lets time pass as the operator's queue would: it passes when something is due.
func (w *watched) after(d time.Duration) {
	w.t.Helper()
	step := max(time.Second, d/20)
	for end := w.now.Add(d); w.now.Before(end); {
		w.now = w.now.Add(min(step, end.Sub(w.now)))
		w.pass()
	}
}

func (w *watched) count(reason string) (n int) {
	for key := range w.events {
		if strings.HasPrefix(key, reason+" ") {
			n++
		}
	}
	return n
}

func (w *watched) want(reason string, n int) {
	w.t.Helper()
	if got := w.count(reason); got != n {
		w.t.Errorf("%d events %s, want %d: %v", got, reason, n, slices.Sorted(maps.Keys(w.events)))
	}
}

func (w *watched) replica(id int32) *hwv1alpha1.ReplicaStatus {
	return topicplan.ReplicaOf(w.p.Status.Replicas, id)
}

func TestTheRestartOfAnotherBrokerDoesNotProlongAnEpisode(t *testing.T) {
	w := watch(t)
	leaveAndReturn := func(isr ...ident.NodeID) {
		w.commit(metadata.NoLeaderChange, isr...)
		w.after(time.Minute)
		w.commit(metadata.NoLeaderChange, 0, 1, 2)
		w.after(time.Minute)
	}
	for range DefaultFlapping.Exits {
		leaveAndReturn(0, 1)
	}
	before := *w.replica(2).Flapping
	if leaveAndReturn(0, 2); *w.replica(2).Flapping != before {
		t.Errorf("got %+v, want %+v", w.replica(2).Flapping, before)
	}
}

func TestTheEndOfAMinISRViolationIsReportedAfterAQuorumOutage(t *testing.T) {
	w := watch(t)
	w.commit(metadata.NoLeaderChange, 0)
	w.pass()
	f := facts{p: &w.p, now: metav1.NewTime(w.now), told: w.told, unavailable: true}
	f.judge([]hwv1alpha1.Partition{w.p}, true)
	if w.p.Status = status(f); conditionStatus(&w.p.Status, hwv1alpha1.PartitionMinISRSatisfied) != metav1.ConditionUnknown {
		t.Fatalf("without a quorum: %+v", w.p.Status.Conditions)
	}
	w.commit(metadata.NoLeaderChange, 0, 1)
	w.pass()
	w.want(hwv1alpha1.EventMinISRRestored, 1)
}

// Fifty exits and returns in a minute: three are told as they are, then one event, and two writes a minute. What is
// committed in the end stands on the object within the pause.
func TestAFlappingReplicaIsToldOnceAndWrittenSeldom(t *testing.T) {
	w := watch(t)
	for range 50 {
		w.commit(metadata.NoLeaderChange, 0, 1)
		w.after(600 * time.Millisecond)
		w.commit(metadata.NoLeaderChange, 0, 1, 2)
		w.after(600 * time.Millisecond)
	}
	w.want(hwv1alpha1.EventISRFlapping, 1)
	w.want(hwv1alpha1.EventISRShrunk, 2)
	w.want(hwv1alpha1.EventISRExpanded, 2)
	if n := len(w.written); n > 5+3 {
		t.Errorf("%d writes in a minute, want at most 5 before the episode and 3 in it: %v", n, w.written)
	}
	w.commit(metadata.NoLeaderChange, 0, 1)
	w.after(DefaultFlapping.Pause)
	r := w.replica(2)
	if !slices.Equal(w.p.Status.ISR, []int32{0, 1}) || r.State == hwv1alpha1.ReplicaInSync {
		t.Errorf("the last state did not reach the status: ISR %v, %+v", w.p.Status.ISR, r)
	}
	if r.Flapping == nil || r.Flapping.Exits != 51 {
		t.Errorf("51 exits are counted as %+v", r.Flapping)
	}
	inSync := w.p.Status.Conditions[slices.IndexFunc(w.p.Status.Conditions, func(c metav1.Condition) bool { return c.Type == hwv1alpha1.PartitionInSync })]
	if inSync.Status != metav1.ConditionFalse || !strings.Contains(inSync.Message, "2 is flapping: it has left the ISR 51 times since ") {
		t.Errorf("condition %+v", inSync)
	}

	w.commit(metadata.NoLeaderChange, 0, 1, 2)
	w.after(DefaultFlapping.Pause)
	writes := len(w.written)
	w.after(DefaultFlapping.Calm - 2*DefaultFlapping.Pause)
	w.want(hwv1alpha1.EventISRSettled, 0)
	w.after(2 * DefaultFlapping.Pause)
	w.want(hwv1alpha1.EventISRSettled, 1)
	w.after(time.Hour)
	if n := len(w.written) - writes; n != 1 || w.replica(2).Flapping != nil {
		t.Errorf("%d writes after the ISR was calm, want the one that ends the episode: %+v", n, w.replica(2))
	}

	// The next exit is one of its own again.
	w.commit(metadata.NoLeaderChange, 0, 1)
	w.after(time.Second)
	w.want(hwv1alpha1.EventISRShrunk, 3)
	w.want(hwv1alpha1.EventISRFlapping, 1)
}

func TestExitsThatAreFarApartAreNoFlapping(t *testing.T) {
	w := watch(t)
	for range 10 {
		w.commit(metadata.NoLeaderChange, 0, 1)
		w.after(DefaultFlapping.Window / 2)
		w.commit(metadata.NoLeaderChange, 0, 1, 2)
		w.after(DefaultFlapping.Window/2 + time.Second)
	}
	w.want(hwv1alpha1.EventISRFlapping, 0)
	w.want(hwv1alpha1.EventISRShrunk, 10)
	w.want(hwv1alpha1.EventISRExpanded, 10)
	if n := len(w.replica(2).Exits); n != 1 {
		t.Errorf("%d exits are kept", n)
	}
}

// A lost leader, an ISR below its minimum and the exit of a replica that does not flap are written at once, whatever
// another replica does.
func TestWhatHurtsIsWrittenAtOnceDuringAnEpisode(t *testing.T) {
	flap := func(w *watched) {
		for range 3 {
			w.commit(metadata.NoLeaderChange, 0, 1)
			w.after(2 * time.Second)
			w.commit(metadata.NoLeaderChange, 0, 1, 2)
			w.after(2 * time.Second)
		}
		w.want(hwv1alpha1.EventISRFlapping, 1)
		// The last return is held back.
		if slices.Contains(w.p.Status.ISR, 2) {
			t.Fatalf("ISR %v was written during the pause", w.p.Status.ISR)
		}
	}
	for _, row := range []struct {
		name    string
		leader  ident.NodeID
		isr     []ident.NodeID
		event   string
		written bool
	}{
		{"the leader is lost", ident.NoNode, []ident.NodeID{0, 1, 2}, hwv1alpha1.EventLeaderLost, true},
		{"another leader", 1, []ident.NodeID{0, 1, 2}, hwv1alpha1.EventLeaderElected, true},
		{"below the minimum", metadata.NoLeaderChange, []ident.NodeID{0}, hwv1alpha1.EventUnderMinISR, true},
		{"a replica that does not flap", metadata.NoLeaderChange, []ident.NodeID{0, 2}, hwv1alpha1.EventISRShrunk, true},
		{"the replica that flaps", metadata.NoLeaderChange, []ident.NodeID{0, 1}, "", false},
	} {
		t.Run(row.name, func(t *testing.T) {
			w := watch(t)
			flap(w)
			before, shrunk := len(w.written), w.count(hwv1alpha1.EventISRShrunk)
			w.commit(row.leader, row.isr...)
			w.pass()
			if written := len(w.written) > before; written != row.written {
				t.Errorf("written: %v, want %v", written, row.written)
			}
			switch row.event {
			case "":
			case hwv1alpha1.EventISRShrunk:
				w.want(row.event, shrunk+1)
			default:
				w.want(row.event, 1)
			}
		})
	}
}

func TestMinISRSatisfiedIsNeverLateDuringAnEpisode(t *testing.T) {
	w := watch(t)
	step := func(want metav1.ConditionStatus, isr ...ident.NodeID) {
		t.Helper()
		w.commit(metadata.NoLeaderChange, isr...)
		w.after(time.Second)
		if got := conditionStatus(&w.p.Status, hwv1alpha1.PartitionMinISRSatisfied); got != want {
			t.Fatalf("MinISRSatisfied=%s with the ISR %v", got, isr)
		}
	}
	for range 100 {
		step(metav1.ConditionFalse, 0)
		step(metav1.ConditionTrue, 0, 1)
		step(metav1.ConditionTrue, 0, 1, 2)
	}
	w.want(hwv1alpha1.EventISRFlapping, 2)
	if n := len(w.written); n > 2*100+3 {
		t.Errorf("%d writes, want 2 per outage once the episode has started", n)
	}
	for _, message := range w.events {
		if strings.HasPrefix(message, "ISR is ") != strings.Contains(message, "[") {
			t.Fatalf("the ISR has another format in %q", message)
		}
	}
}

func TestAnOfflineLogDirIsNeverLateDuringAnEpisode(t *testing.T) {
	w := watch(t)
	w.flapThrice()
	book := cluster.NewFactBook()
	w.told = book
	step := func(want string) {
		t.Helper()
		w.after(time.Second)
		if r := w.replica(2); r.Flapping == nil || r.Reason != want {
			t.Fatalf("got %+v, want a flapping replica with the reason %q", r, want)
		}
	}
	for incarnation := range byte(3) {
		book.Add(2, ident.UUID{incarnation}, nodeapi.Fact{Kind: nodeapi.LogDirOffline, Index: -1, Replica: 2})
		w.commit(metadata.NoLeaderChange, 0, 1)
		step(hwv1alpha1.ReasonLogDirOffline)
		book.Began(2, ident.UUID{incarnation + 1}) // The node has reopened its directory.
		step(hwv1alpha1.ReasonLogDirOffline)
		w.commit(metadata.NoLeaderChange, 0, 1, 2)
		step("")
	}
}

func TestALateReportOfAnOfflineLogDirCorrectsTheExit(t *testing.T) {
	for name, flaps := range map[string]bool{"before an episode": false, "during an episode": true} {
		t.Run(name, func(t *testing.T) {
			w := watch(t)
			if flaps {
				w.flapThrice()
			}
			book := cluster.NewFactBook()
			w.told = book
			step := func(want string) {
				t.Helper()
				w.after(DefaultFlapping.Pause)
				if r := w.replica(2); flaps && r.Flapping.Reason != want || !flaps && r.Exits[0].Reason != want {
					t.Fatalf("got the exits %+v and the episode %+v, want the reason %s", r.Exits, r.Flapping, want)
				}
			}
			w.replay(&metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: 1, Fenced: metadata.Fence})
			w.commit(metadata.NoLeaderChange, 0, 1)
			step(hwv1alpha1.ReasonNodeFenced)
			book.Add(2, ident.UUID{}, nodeapi.Fact{Kind: nodeapi.LogDirOffline, Index: -1, Replica: 2})
			step(hwv1alpha1.ReasonLogDirOffline)
		})
	}
}

func TestAPlannedRestartKeepsTheReasonsOfEarlierExits(t *testing.T) {
	const fenced = hwv1alpha1.ReasonNodeFenced
	for _, r := range []hwv1alpha1.ReplicaStatus{
		{State: hwv1alpha1.ReplicaOffline, Reason: hwv1alpha1.ReasonLogDirOffline, Exits: []hwv1alpha1.ISRExit{{PartitionEpoch: 1, Reason: fenced}}},
		{State: hwv1alpha1.ReplicaOffline, Reason: hwv1alpha1.ReasonNodeShuttingDown, Flapping: &hwv1alpha1.ReplicaFlapping{Reason: fenced}},
	} {
		got := r.DeepCopy()
		if noteReason(got, 3); !equality.Semantic.DeepEqual(*got, r) {
			t.Errorf("%s replaced the earlier reason: exits %+v, episode %+v", r.Reason, got.Exits, got.Flapping)
		}
	}
}

// What leaders tell counts when the replica was back before the operator looked.
func TestExitsThatOnlyTheLeaderToldCount(t *testing.T) {
	w := watch(t)
	book := cluster.NewFactBook()
	w.told = book
	for range 4 {
		w.commit(metadata.NoLeaderChange, 0, 1)
		made, _ := w.image.Partition(ident.TopicPartition{Topic: topicID})
		book.Add(0, ident.UUID{1}, nodeapi.Fact{Kind: nodeapi.ISRChange, TopicID: topicID, Replica: 2, PartitionEpoch: made.PartitionEpoch, Reason: cluster.ReasonLagTimeExceeded})
		w.commit(metadata.NoLeaderChange, 0, 1, 2)
	}
	w.pass()
	w.want(hwv1alpha1.EventISRFlapping, 1)
	if f := w.replica(2).Flapping; f == nil || f.Exits != 4 || f.Reason != hwv1alpha1.ReasonLagTimeExceeded {
		t.Errorf("flapping %+v", f)
	}
}

// An operator may die after it has written events and before it has written the status, as often as it likes.
func TestAnOperatorThatDiesRepeatsNoEpisode(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		w := watch(t)
		w.dies = func() bool { return rapid.IntRange(0, 2).Draw(r, "dies") == 0 }
		for range rapid.IntRange(20, 40).Draw(r, "flaps") {
			w.commit(metadata.NoLeaderChange, 0, 1)
			w.after(rapid.SampledFrom([]time.Duration{time.Second, 3 * time.Second, 9 * time.Second}).Draw(r, "out"))
			w.commit(metadata.NoLeaderChange, 0, 1, 2)
			w.after(rapid.SampledFrom([]time.Duration{time.Second, 3 * time.Second, 9 * time.Second}).Draw(r, "in"))
		}
		w.dies = func() bool { return false }
		w.after(DefaultFlapping.Pause)
		if n := w.count(hwv1alpha1.EventISRFlapping); n != 1 {
			r.Fatalf("%d events of one episode: %v", n, w.events)
		}
		if !slices.Equal(w.p.Status.ISR, []int32{0, 1, 2}) {
			r.Fatalf("ISR %v", w.p.Status.ISR)
		}
		w.after(DefaultFlapping.Calm)
		if n := w.count(hwv1alpha1.EventISRSettled); n != 1 {
			r.Fatalf("%d ends of one episode", n)
		}
	})
}

// A replica that is being added may flap as any other; that it is in sync also stands in the text of Reassigning.
func TestAFlappingReplicaThatIsBeingAddedIsWrittenSeldom(t *testing.T) {
	w := watch(t)
	change := func(isr ...ident.NodeID) {
		delta := metadata.NewDelta(w.image)
		record := &metadata.PartitionChangeRecord{
			TopicID: topicID, ISR: isr, Leader: metadata.NoLeaderChange, LeaderRecoveryState: metadata.NoLeaderRecoveryChanged,
			Replicas: []ident.NodeID{0, 1, 2, 7}, AddingReplicas: []ident.NodeID{2, 7}, RemovingReplicas: []ident.NodeID{}, Directories: make([]ident.UUID, 4),
		}
		metadata.Pinned.Stamp(record)
		if err := delta.Replay(record); err != nil {
			t.Fatal(err)
		}
		w.offset++
		w.image = delta.Image(w.offset, 1)
		w.after(600 * time.Millisecond)
	}
	for range 50 {
		change(0, 1)
		change(0, 1, 2)
	}
	w.want(hwv1alpha1.EventISRFlapping, 1)
	if n := len(w.written); n > 8+3 {
		t.Errorf("%d writes in a minute", n)
	}
}

// flapThrice begins an episode of replica 2.
func (w *watched) flapThrice() {
	for range 3 {
		w.commit(metadata.NoLeaderChange, 0, 1)
		w.after(time.Second)
		w.commit(metadata.NoLeaderChange, 0, 1, 2)
		w.after(time.Minute)
	}
}

func TestChangeThatLeavesTheISRAsItIsIsNoExit(t *testing.T) {
	w := watch(t)
	w.flapThrice()
	w.commit(metadata.NoLeaderChange, 0, 1, 2)
	w.after(time.Minute)
	if got := w.replica(2).Flapping.Exits; got != 3 {
		t.Errorf("%d exits", got)
	}
}

// cacheOf is a cache with one Partition.
type cacheOf struct {
	client.Reader
	p *hwv1alpha1.Partition
}

func (c cacheOf) List(_ context.Context, into client.ObjectList, _ ...client.ListOption) error {
	partitions, ok := into.(*hwv1alpha1.PartitionList)
	if !ok {
		return errors.ErrUnsupported
	}
	partitions.Items = []hwv1alpha1.Partition{*c.p}
	return nil
}

func TestMetricShowsWhoFlapsUntilItHasSettled(t *testing.T) {
	w := watch(t)
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(FlappingCollector{Cache: cacheOf{p: &w.p}})
	expect := func(byNode ...float64) {
		t.Helper()
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		var got []float64
		for _, m := range families[0].GetMetric() {
			got = append(got, m.GetGauge().GetValue())
		}
		if !slices.Equal(got, byNode) {
			t.Errorf("%v, want %v", got, byNode)
		}
	}
	w.flapThrice()
	expect(0, 0, 1)
	w.after(DefaultFlapping.Calm)
	expect(0, 0, 0)
}
