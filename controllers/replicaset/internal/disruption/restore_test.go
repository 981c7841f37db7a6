package disruption

import (
	"strings"
	"testing"

	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestNoRestartWaitsForASingleRestoredTopicUntilItServes(t *testing.T) {
	for state, waits := range map[int8]bool{metadata.Recovering: false, metadata.Recovered: true} {
		snap, topic := fixture.Healthy(), ident.UUID{5}
		fixture.Commit(&snap, marks.Restore{Partitions: 1}.Record(topic))
		fixture.Commit(&snap, marks.Origin{}.Record(topic))
		fixture.Commit(&snap, &metadata.PartitionChangeRecord{
			TopicID: topic, ISR: []ident.NodeID{0}, Leader: metadata.NoLeaderChange, LeaderRecoveryState: state,
		})
		view := NewView(snap, voters.Step{})
		if verdict, awaited := view.Stop(0), (Records{}).Awaited(view, 1); verdict.Allowed() == waits || (awaited != "") != waits {
			t.Errorf("in the state %d, the leader waits for %q, and a follower for %q", state, verdict.Obstacle(), awaited)
		}
		// A scale-down and the replacement of a volume do wait.
		for _, obstacle := range []string{gate.Names(view.Hosted(0)), view.Discard(0), view.Retire(0)} {
			if obstacle == "" || strings.Contains(obstacle, "is still being restored") == waits {
				t.Errorf("in the state %d, the obstacle is %q", state, obstacle)
			}
		}
	}
}
