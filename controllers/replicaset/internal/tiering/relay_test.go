package tiering

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func TestRelayingNamesWhatKeepsATopicDirect(t *testing.T) {
	const relaying, notEligible = hwv1alpha1.ReplicaSetRelaying, hwv1alpha1.ReasonNotEligible
	w := newWorld(t, func(*hwv1alpha1.TieredStorageSpec) {})
	configure := func(name string, value *string) {
		fixture.Commit(&w.Snapshot, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t", Name: name, Value: value})
	}
	w.RS.Spec.Defaults = &hwv1alpha1.Defaults{ReplicaLagTimeMax: new(hwv1alpha1.Duration("5s")), Flush: new(hwv1alpha1.FlushPageCache)}
	w.expect(relaying, "", "")
	configure(topicconfig.RelayEnable, new("true"))
	w.expect(relaying, notEligible, "topic t replicates directly: the brokers' zones are unknown; set spec.rack")
	for id, rack := range []string{"a", "b", "c"} {
		fixture.Commit(&w.Snapshot, &metadata.RegisterBrokerRecord{BrokerID: ident.NodeID(id), BrokerEpoch: 2, IncarnationID: ident.UUID{2}, Rack: &rack})
	}
	w.expect(relaying, notEligible, "replicaLagTimeMax")
	w.RS.Spec.Defaults.ReplicaLagTimeMax = nil
	w.expect(relaying, hwv1alpha1.ReasonRelayReady, "")

	w.report(1, nodeapi.TieringReport{RelayProblem: "uploads fail: timeout"})
	w.expect(relaying, hwv1alpha1.ReasonStoreFailing, "broker 1 replicates directly: uploads fail: timeout")
	w.report(1, nodeapi.TieringReport{})
	configure(topicconfig.FlushMessages, new("1"))
	w.expect(relaying, notEligible, "fsync")
	configure(topicconfig.RelayEnable, nil)
	w.expect(relaying, "", "")
	w.expectEvents(hwv1alpha1.EventRelayBypassed, hwv1alpha1.EventRelayReady, hwv1alpha1.EventRelayBypassed, hwv1alpha1.EventRelayBypassed)
}
