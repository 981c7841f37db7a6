package partition

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestAShutdownIsNotReportedAsFencingHoweverLateItIsRead(t *testing.T) {
	const shutdown, fenced = hwv1alpha1.ReasonNodeShuttingDown, hwv1alpha1.ReasonNodeFenced
	const later = 1000 // than the stored status
	type registration = metadata.RegisterBrokerRecord
	for name, c := range map[string]struct {
		broker registration
		// podDeleted is in seconds after the replica joined the ISR, or 0 if the pod was not deleted.
		podDeleted int64
		want       string
	}{
		"shutting down":                      {registration{InControlledShutdown: true}, 0, shutdown},
		"shut down":                          {registration{InControlledShutdown: true, Fenced: true}, 0, shutdown},
		"registered again":                   {registration{BrokerEpoch: later, Fenced: true}, 1, shutdown},
		"crashed before its pod was deleted": {registration{Fenced: true}, 1, fenced},
		"already unfenced again":             {registration{BrokerEpoch: later}, 1, shutdown},
		"crashed":                            {registration{Fenced: true}, 0, fenced},
		"crashed after a restart had ended":  {registration{BrokerEpoch: later, Fenced: true}, -1, fenced},
	} {
		w := watch(t)
		w.p.Status.AsOf = &hwv1alpha1.MetadataPosition{Offset: int64(w.offset)}
		w.commit(metadata.NoLeaderChange, 0, 1)
		c.broker.BrokerID = 2
		metadata.Pinned.Stamp(&c.broker)
		delta := metadata.NewDelta(w.image)
		if err := delta.Replay(&c.broker); err != nil {
			t.Fatal(err)
		}
		f := facts{p: &w.p, leftAfter: -1, told: w.told, flapping: DefaultFlapping}
		f.state.Image = delta.Image(w.offset+1, 1)
		if c.podDeleted != 0 {
			f.restarting, f.disruptions = []int32{2}, []hwv1alpha1.Disruption{{NodeID: 2, StartedAt: metav1.Unix(w.now.Unix()+c.podDeleted, 0)}}
		}
		f.judge([]hwv1alpha1.Partition{w.p}, true)
		if got := topicplan.ReplicaOf(status(f).Replicas, 2).Reason; got != c.want {
			t.Errorf("%s: reason %q, want %s", name, got, c.want)
		}
	}
}
