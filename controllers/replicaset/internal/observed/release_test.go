package observed_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
)

func TestUpgradedIgnoresInjectedSidecars(t *testing.T) {
	snap := fixture.Healthy()
	for _, pod := range snap.Pods {
		pod.Spec.Containers = []corev1.Container{{Name: "proxy", Image: "proxy:1"}, {Name: specs.ContainerName, Image: "new"}}
	}
	if snap.Upgraded() {
		t.Error("upgraded although no broker supports the format")
	}
	for id := range snap.Brokers() {
		fixture.Commit(&snap, &metadata.RegisterBrokerRecord{
			BrokerID: id, BrokerEpoch: 2, IncarnationID: ident.UUID{2}, LogDirs: []ident.UUID{fixture.Directory(int32(id))},
			Features: []metadata.SupportedFeature{{Name: metadata.FeatureFormat, MaxSupportedVersion: int16(release.Current)}},
		})
	}
	snap.Pods[0].Spec.Containers[0].Image = "proxy:2"
	if !snap.Upgraded() {
		t.Error("not upgraded although only the sidecars differ")
	}
	snap.Pods[0].Spec.Containers[0].Image = "proxy:1"
	snap.Pods[1000].Spec.Containers[1].Image = "old"
	if snap.Upgraded() {
		t.Error("upgraded although a voter runs another image")
	}
}
