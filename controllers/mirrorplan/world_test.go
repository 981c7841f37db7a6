package mirrorplan

import (
	"maps"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const leaderEpoch = 3

var (
	now               = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	localID, sourceID = ident.UUID{1}, ident.UUID{2}
)

// world has the Mirror dr and its topic orders, which is caught up and has been idle for 20 s. Broker i leads partition i of
// that topic and of the offsets topic.
type world struct {
	spec hwv1alpha1.MirrorSpec
	// link is not set if it has no state.
	link   mirrorlink.Link
	absent bool
	// silent brokers have not responded.
	silent, outdated [2]bool
	partitions       [2]nodeapi.MirrorPartition
	groups           [2]nodeapi.MirrorReport
	source           *nodeapi.MirrorSource
	sourceAge        time.Duration
	reported, gaps   []hwv1alpha1.MirrorFinding
	specAt           time.Time
	skipped          []marks.Loss // by a restore
	restoredAlone    bool         // another topic, and not the cluster
	bucket           bool
	configs          map[string]string
	specified        map[string]string // by a Topic
}

type edit = func(*world)

func newWorld(state mirrorlink.State, edits ...edit) *world {
	w := &world{
		configs: map[string]string{"retention.ms": "1000"},
		spec:    hwv1alpha1.MirrorSpec{Topics: hwv1alpha1.NameSelector{Include: []hwv1alpha1.NamePattern{".*"}}},
		source: &nodeapi.MirrorSource{ClusterID: "east", Topics: []nodeapi.SourceTopic{
			{Name: "orders", ID: sourceID, Partitions: 2, Configs: map[string]string{"retention.ms": "1000"}},
		}},
	}
	if state != "" {
		w.link = mirrorlink.Link{Serial: 4, Mirror: "dr", State: state, SourceCluster: "east", SourceTopic: sourceID}
	}
	if state.Copies() {
		w.link.Retention.Ms = "1000"
	}
	for i := range int32(2) {
		w.partitions[i] = nodeapi.MirrorPartition{Topic: "orders", TopicID: localID, Index: i, LeaderEpoch: leaderEpoch, Done: true, HighWatermark: 50, SourceEnd: 50, SettledMillis: 20_000}
		w.groups[i] = nodeapi.MirrorReport{Name: "dr", Groups: &nodeapi.MirrorGroups{Shards: []int32{i}}}
	}
	for _, e := range edits {
		e(w)
	}
	return w
}

func (w *world) image(t *testing.T) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(metadata.Empty())
	add := func(r metadata.Record) {
		metadata.Pinned.Stamp(r)
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	addTopic := func(name string, id ident.UUID) {
		add(&metadata.TopicRecord{Name: name, TopicID: id})
		for broker := range ident.NodeID(2) {
			replicas := []ident.NodeID{0, 1}
			add(&metadata.PartitionRecord{TopicID: id, PartitionID: int32(broker), Replicas: replicas, ISR: replicas, Leader: broker, LeaderEpoch: leaderEpoch, Directories: make([]ident.UUID, 2)})
		}
	}
	for broker := range ident.NodeID(2) {
		add(&metadata.RegisterBrokerRecord{BrokerID: broker, BrokerEpoch: 1, IncarnationID: ident.UUID{1}, LogDirs: []ident.UUID{{byte(broker), 1}}})
	}
	addTopic(coordinatortopic.Offsets, ident.UUID{9})
	if !w.absent {
		addTopic("orders", localID)
		for name, value := range w.configs {
			add(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: name, Value: &value})
		}
	}
	if w.link.State != "" {
		add(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: mirrorlink.ConfigName, Value: new(w.link.String())})
	}
	if len(w.skipped) > 0 && !w.restoredAlone {
		add(marks.RestoreProgress{Source: marks.RestoreSource{ClusterID: "old"}, Done: true}.Record())
	}
	for _, loss := range w.skipped {
		add(loss.Record())
	}
	return delta.Image(1, 1)
}

func (w *world) plans(t *testing.T) []Topic {
	t.Helper()
	return Plan(w.input(t))
}

// notice returns the message of the notice with a reason, or "".
func (w *world) notice(t *testing.T, reason string) string {
	t.Helper()
	for _, n := range Notices(w.input(t), w.plans(t)) {
		if n.Reason == reason {
			return n.Message
		}
	}
	return ""
}

func (w *world) input(t *testing.T) Input {
	t.Helper()
	spec, err := Parse(&hwv1alpha1.Mirror{ObjectMeta: metav1.ObjectMeta{Name: "dr", CreationTimestamp: metav1.NewTime(now.Add(-time.Hour))}, Spec: w.spec})
	if err != nil {
		t.Fatal(err)
	}
	spec.Status.Gaps = w.gaps
	reports := map[ident.NodeID]nodeapi.Mirrors{}
	for i := range ident.NodeID(2) {
		if !w.silent[i] {
			reports[i] = nodeapi.Mirrors{
				Configured: !w.outdated[i], Mirrors: w.groups[i : i+1], Partitions: w.partitions[i : i+1],
			}
		}
	}
	observed := Observe(w.image(t), reports)
	return Input{
		Spec: spec, Observed: observed, ReportsAt: now.Add(-time.Second), Now: now, Source: w.source, SourceAt: now.Add(-w.sourceAge),
		Reported: w.reported, Specified: func(ident.UUID) map[string]string { return w.specified }, SpecAt: w.specAt, HasBucket: w.bucket,
	}
}

// plan returns the only topic, and checks that the controller would accept its next link.
func (w *world) plan(t *testing.T) Topic {
	t.Helper()
	topics := w.plans(t)
	if len(topics) != 1 {
		t.Fatalf("the plan has %d topics", len(topics))
	}
	if next := topics[0].Next; next != nil {
		if err := mirrorlink.CheckChange(w.link, next.String()); err != nil || next.Mirror != "dr" {
			t.Fatalf("the next link is %v: %v", next, err)
		}
	}
	return topics[0]
}

// step applies the configs and the next link. want is its state, or "" if the link must stay.
func (w *world) step(t *testing.T, want mirrorlink.State) {
	t.Helper()
	plan := w.plan(t)
	if got := nextState(plan); got != want {
		t.Fatalf("%s leads to %q, want %q", w.link.State, got, want)
	} else if got != "" {
		w.link = *plan.Next
	}
	w.absent = w.absent && !plan.Create
	maps.Copy(w.configs, plan.Configs)
}

func nextState(t Topic) mirrorlink.State {
	if t.Next == nil {
		return ""
	}
	return t.Next.State
}

func reasonOf(t Topic) string {
	if t.Problem == nil {
		return ""
	}
	return t.Problem.Reason
}

func promote(mode hwv1alpha1.PromotionMode, topics ...hwv1alpha1.NamePattern) edit {
	return func(w *world) { w.spec.Promotion = &hwv1alpha1.MirrorPromotion{Mode: mode, Topics: topics} }
}

var planned, forced = promote(hwv1alpha1.PromotionPlanned), promote(hwv1alpha1.PromotionForced)

func resync(topic hwv1alpha1.NamePattern, at time.Time) edit {
	return func(w *world) {
		w.spec.Resync = &hwv1alpha1.MirrorResync{Topics: []hwv1alpha1.NamePattern{topic}, RequestedAt: metav1.NewTime(at)}
	}
}

func stopped(reason string) edit {
	return func(w *world) {
		w.partitions[1].Done, w.partitions[1].Problem = false, nodeapi.Problemf(reason, "stopped")
	}
}

func recovered(w *world)  { w.partitions[1].Done, w.partitions[1].Problem = true, nil }
func notDone(w *world)    { w.partitions[1].Done = false }
func silent(w *world)     { w.silent[1] = true }
func absent(w *world)     { w.absent = true }
func sourceDown(w *world) { w.source = nil }
func takeOver(w *world)   { w.spec.ExistingTopics = hwv1alpha1.ExistingTopicsTakeOver }
