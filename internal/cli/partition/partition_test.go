package partition

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/internal/cli/clitest"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

type ids = gatetest.IDs

// observe puts a partition on brokers 0, 1 and 2, with min ISR 2.
func observe(p gatetest.Partition, fenced ...int32) *observed {
	p.Replicas, p.MinISR = ids{0, 1, 2}, 2
	c := clitest.New(gatetest.Image(p), 3, fenced...)
	return &observed{
		now: clitest.Now, rs: c.ReplicaSet, object: &c.Partitions()[0], pods: c.Pods, image: c.Metadata.Image, source: SourceMetadata,
		state: partitionstate.OfImage(c.Metadata.Image, c.ReplicaSet)[0], views: c.Views(), earlier: c.Views(),
	}
}

func TestDiagnosis(t *testing.T) {
	full, two, one := gatetest.Partition{ISR: ids{0, 1, 2}}, gatetest.Partition{ISR: ids{0, 1}}, gatetest.Partition{ISR: ids{0}}
	unchanged := func(*observed) {}
	lag := func(o *observed, millis int64) {
		viewOf(o.views, 0).Followers[1] = nodeapi.Follower{ID: 2, LogEndOffset: 60, LagMillis: millis}
	}
	copying := func(o *observed) { lag(o, 9000); viewOf(o.earlier, 2).LogEndOffset -= 25 }
	for _, c := range []struct {
		name     string
		o        *observed
		disturb  func(*observed)
		problems int
		says     []string
	}{
		{"healthy", observe(full), unchanged, 0, []string{"accepted. The ISR can lose 1 replica"}},
		{"records in flight", observe(full), func(o *observed) { lag(o, 5) }, 0, []string{"accepted"}},
		{"stalled in the ISR", observe(full), func(o *observed) { lag(o, 9000) }, 1, []string{"Health: WritesFailing", "REQUEST_TIMED_OUT", "Broker 2 is 40 records behind"}},
		{"not fetching", observe(two), func(o *observed) { lag(o, 9000) }, 1, []string{"at min ISR", "copied nothing", "leader, broker 0, on port 9094"}},
		{"catching up", observe(two), copying, 1, []string{"40 records behind, and copied 25 records", "Wait for broker 2"}},
		{"being added", observe(gatetest.Partition{ISR: ids{0, 1}, Adding: ids{2}}), copying, 0, []string{"2 Adding", "copied 25 records"}},
		{"fenced", observe(two, 2), unchanged, 1, []string{"2 Offline", "Fenced, although its pod runs", "port 9093"}},
		{"pod missing", observe(two, 2), func(o *observed) { o.pods = o.pods[:2] }, 1, []string{"pod logs-2 is Missing", "kubectl describe pod logs-2 -n default"}},
		{"disk full", observe(two, 2), func(o *observed) {
			o.rs.Status.Nodes[2].LogDir, o.rs.Status.Nodes[2].LogDirReason = hwv1alpha1.LogDirOffline, nodeapi.DiskFull
		}, 1, []string{"full disk", "spec.storage.size"}},
		{"corrupt", observe(gatetest.Partition{ISR: ids{0, 1}, Corrupt: ids{2}}), unchanged, 1, []string{"Health: Corrupt", "corrupt records"}},
		{"lost offsets", observe(gatetest.Partition{ISR: ids{0}, Corrupt: ids{0, 1, 2}}), func(o *observed) {
			viewOf(o.views, 0).Lost = []nodeapi.OffsetRange{{From: 10, To: 20}}
		}, 4, []string{"Offsets 10 to 19 are lost", "accept-loss t0/0 -r logs"}},
		{"below min ISR", observe(one), unchanged, 2, []string{"NOT_ENOUGH_REPLICAS", "spec.minInSyncReplicas to 1 in Partition t0"}},
		{"below min ISR in a Topic", observe(one), func(o *observed) {
			o.object.OwnerReferences = []metav1.OwnerReference{{
				APIVersion: hwv1alpha1.GroupVersion.String(), Kind: hwv1alpha1.KindTopic, Name: "events", Controller: new(true),
			}}
		}, 2, []string{"to 1 in Topic events"}},
		{"below min ISR without an object", observe(one), func(o *observed) { o.object = nil }, 2, []string{"config min.insync.replicas of topic t0"}},
		{"offline", observe(gatetest.Partition{ELR: ids{1}}, 1), unchanged, 2, []string{"LEADER_NOT_AVAILABLE", "Restore broker 1.", "elect t0/0 -r logs"}},
		{"leader down without a quorum", observe(full), func(o *observed) {
			o.image, o.source, o.pods = nil, SourceStatus, o.pods[1:]
			o.views[0] = session.NodeResult[nodeapi.Broker]{Err: errors.New("no such pod")}
		}, 1, []string{"fail with NETWORK_EXCEPTION", "pod logs-0 is Missing"}},
		{"mirrored", observe(full), func(o *observed) {
			link := mirrorlink.Link{Mirror: "dr", State: mirrorlink.Copying}.String()
			delta, record := metadata.NewDelta(o.image), &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t0", Name: mirrorlink.ConfigName, Value: &link}
			if metadata.Pinned.Stamp(record); delta.Replay(record) == nil {
				o.image = delta.Image(1000, 1)
			}
		}, 0, []string{"Health: Healthy", "POLICY_VIOLATION. Mirror dr copies"}},
		{"ISR change stuck", observe(full), func(o *observed) { viewOf(o.views, 0).PendingISRMillis = 8000 }, 1, []string{"waited 8s for the controller"}},
		{"old node image", observe(full), func(o *observed) {
			o.views[1] = session.NodeResult[nodeapi.Broker]{Err: errors.New("too old")}
		}, 0, []string{"offsets on broker 1 are unknown: too old"}},
	} {
		c.disturb(c.o)
		r := evaluate(c.o)
		var out strings.Builder
		render(&out, r, false)
		words := strings.Join(strings.Fields(out.String()), " ")
		if len(r.Problems) != c.problems || slices.ContainsFunc(c.says, func(s string) bool { return !strings.Contains(words, s) }) {
			t.Errorf("%s: want %d problems and %q in:\n%s", c.name, c.problems, c.says, &out)
		}
	}
}

func TestWithoutMetadataTheNewestStateWins(t *testing.T) {
	o := observe(gatetest.Partition{ISR: ids{0, 1, 2}})
	if _, source := fallbackState(o.object, o.views); source != SourceStatus {
		t.Errorf("source %q at equal epochs, want the status, which also has the ELR", source)
	}
	view := viewOf(o.views, 1)
	view.PartitionEpoch, view.Leader = 7, 1
	if state, source := fallbackState(o.object, o.views); source != SourceReplicas || state.Leader != 1 {
		t.Errorf("got leader %d from %q, want the newer replica's", state.Leader, source)
	}
	if _, source := fallbackState(nil, nil); source != "" {
		t.Errorf("source %q without any", source)
	}
}

func TestParseKey(t *testing.T) {
	image := gatetest.Image(gatetest.Partition{Replicas: ids{0}, ISR: ids{0}})
	for arg, want := range map[string]string{"t0": "t0/0", "a-1/2": "a-1/2", "a-b-12": "a-b/12", "__consumer_offsets-7": "__consumer_offsets/7"} {
		if key, err := parseKey(arg, image); err != nil || key.String() != want {
			t.Errorf("parseKey(%q) = %s, %v; want %s", arg, key, err, want)
		}
	}
	for arg, code := range map[string]int{
		"": session.ExitUsage, "/0": session.ExitUsage, "a/": session.ExitUsage, "a/-1": session.ExitUsage, "a/2147483648": session.ExitUsage,
		"a/1/2": session.ExitUsage, "unknown": session.ExitError, "7": session.ExitError,
	} {
		if _, err := parseKey(arg, image); session.ExitCode(err) != code {
			t.Errorf("parseKey(%q): %v, want exit code %d", arg, err, code)
		}
	}
}

func TestTimelineGivesTheCauseOfEachChange(t *testing.T) {
	topic := ident.UUID{1}
	change := func(r metadata.PartitionChangeRecord) *metadata.PartitionChangeRecord {
		r.TopicID = topic
		if r.Leader == 0 {
			r.Leader = metadata.NoLeaderChange
		}
		return &r
	}
	type edit = metadata.PartitionChangeRecord
	broker := func(id ident.NodeID, fenced, shutdown int8) metadata.Record {
		return &metadata.BrokerRegistrationChangeRecord{BrokerID: id, Fenced: fenced, InControlledShutdown: shutdown}
	}
	h := history{id: ident.TopicPartition{Topic: topic}}
	for _, records := range [][]metadata.Record{
		{&metadata.PartitionRecord{TopicID: topic, Replicas: ids{1, 2, 3}, ISR: ids{1, 2, 3}, Leader: 1}},
		{change(edit{PartitionID: 1, ISR: ids{1}}), change(edit{Directories: []ident.UUID{{9}, {9}, {9}}})},
		{change(edit{ISR: ids{1, 2}}), broker(3, metadata.Fence, 0)},
		{broker(3, metadata.Unfence, 0), change(edit{ISR: ids{1, 2, 3}})},
		{change(edit{ISR: ids{1, 2}})},
		{broker(1, 0, metadata.ControlledShutdown)},
		{change(edit{Leader: 2, ISR: ids{2}}), broker(1, metadata.Fence, 0)},
		{change(edit{Replicas: ids{4, 2}, AddingReplicas: ids{4}, RemovingReplicas: ids{2}})},
		{change(edit{Replicas: ids{4}, ISR: ids{4}, Leader: 4})},
		{change(edit{ISR: ids{}, Leader: ident.NoNode}), broker(4, metadata.Fence, 0)},
		{change(edit{ISR: ids{4}, Leader: 4, LeaderRecoveryState: metadata.Recovering})},
	} {
		h.add(metadata.Batch{Records: records})
	}
	var got []string
	for _, c := range h.changes {
		got = append(got, c.Text)
	}
	want := []string{
		"created on brokers 1,2,3 with leader 1",
		"ISR 1,2 (3 left, fenced)",
		"ISR 1,2,3 (3 joined)",
		"ISR 1,2 (3 left, removed by the leader)",
		"leader 2; ISR 2 (1 left, shutting down)",
		"replicas 4,2 (adding 4, removing 2)",
		"leader 4; replicas 4; ISR 4 (2 left, reassigned; 4 joined)",
		"no leader; ISR empty (4 left, fenced)",
		"leader 4 by an unclean election, which may have lost records; ISR 4 (4 joined)",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("timeline (-want +got):\n%s", diff)
	}
}
