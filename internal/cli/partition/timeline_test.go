package partition

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/internal/cli/clitest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func isrChange(isr ...ident.NodeID) *metadata.PartitionChangeRecord {
	return &metadata.PartitionChangeRecord{Leader: metadata.NoLeaderChange, ISR: append(ids{}, isr...)}
}

func TestChangesHaveKindsAndNewValues(t *testing.T) {
	h := history{assigned: ids{1, 2, 3}}
	add := func(records ...metadata.Record) { h.add(metadata.Batch{Records: records}) }
	add(isrChange(1, 2), &metadata.BrokerRegistrationChangeRecord{BrokerID: 3, Fenced: metadata.Fence})
	add(isrChange(1, 2, 3))
	add(&metadata.PartitionChangeRecord{Leader: metadata.NoLeaderChange, Replicas: ids{2, 1, 3}})
	add(&metadata.PartitionChangeRecord{Leader: 2})
	add(isrChange(2, 3))
	h.skipTo(100)
	add(isrChange())
	for i, want := range []string{
		`"kinds":["ISRChange"],"text":"ISR 1,2 (without 3, fenced)","isr":[1,2]}`,
		`"kinds":["ISRExpansion"],"text":"ISR 1,2,3 (3 joined)","isr":[1,2,3]}`,
		`"kinds":["Reassignment"],"text":"replicas 2,1,3","replicas":[2,1,3]}`,
		`"kinds":["Election"],"text":"leader 2, the preferred replica","leader":2}`,
		`"kinds":["ISRShrink"],"text":"ISR 2,3 (1 left, removed by the leader)","isr":[2,3]}`,
		`"kinds":["ISRChange"],"text":"ISR empty","isr":[]}`,
	} {
		if got, _ := json.Marshal(h.changes[i]); !strings.HasSuffix(string(got), want) {
			t.Errorf("change %d is %s, want it to end with %s", i, got, want)
		}
	}
}

func TestHistoryKeepsOnlyTheLastChanges(t *testing.T) {
	var h history
	for i := range maxHistory + 5 {
		h.add(metadata.Batch{Timestamp: int64(1000 + i), Records: []metadata.Record{isrChange(1)}})
	}
	if len(h.changes) != maxHistory || h.start.UnixMilli() != 1005 {
		t.Errorf("%d changes, complete from %d", len(h.changes), h.start.UnixMilli())
	}
}

func TestTimelineIncludesTheSnapshotInstallsOfItsBrokers(t *testing.T) {
	o := observe(gatetest.Partition{ISR: ids{0, 1, 2}})
	ago := func(d time.Duration) metav1.Time { return metav1.NewTime(clitest.Now.Add(-d)) }
	o.history.changes = []Change{{Time: ago(time.Hour).Time, Text: "left"}, {Time: ago(time.Minute).Time, Text: "joined"}}
	nodes := o.rs.Status.Nodes
	nodes[0].SnapshotInstall = &hwv1alpha1.SnapshotInstallStatus{SnapshotID: "9-1", StartedAt: ago(time.Second)}
	nodes[1].LastSnapshotInstall = &hwv1alpha1.LastSnapshotInstallStatus{EndedAt: ago(time.Second)} // caught up from the log
	nodes[2].LastSnapshotInstall = &hwv1alpha1.LastSnapshotInstallStatus{SnapshotID: "7-1", Bytes: 2048, EndedAt: ago(2 * time.Minute)}
	nodes[3].LastSnapshotInstall = nodes[2].LastSnapshotInstall // a voter
	want := []string{"left", "broker 2 installed metadata snapshot 7-1 (2.0 KiB)", "joined", "broker 0 started to install metadata snapshot 9-1"}
	if got := evaluate(o).Timeline; !slices.EqualFunc(got, want, func(c Change, text string) bool { return strings.HasPrefix(c.Text, text) }) {
		t.Errorf("got %+v, want %q", got, want)
	}
}
