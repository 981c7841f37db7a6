package brokerconfigs

import (
	"maps"
	"slices"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func storedStatus(snap observed.Snapshot) hwv1alpha1.ConfigStatus {
	return ptr.Deref(snap.RS.Status.Config, hwv1alpha1.ConfigStatus{})
}

// Status returns the next status.config, or nil if it is empty. An invalid spec leaves it as it is.
func Status(snap observed.Snapshot) *hwv1alpha1.ConfigStatus {
	resolved, err := clusterconfig.Resolve(snap.RS)
	if err != nil {
		return snap.RS.Status.Config
	}
	stored, managed := storedStatus(snap), maps.Clone(resolved.Cluster)
	next := hwv1alpha1.ConfigStatus{AppliedGeneration: stored.AppliedGeneration, WithoutEffect: slices.Sorted(maps.Keys(withoutEffect(snap, resolved)))}
	resetting := slices.Concat(stored.ManagedKeys, snap.ReleasedConfigs) // Only current metadata shows that a removed key has been reset.
	if snap.Confirmed() {
		pending := changeOf(resolved.Cluster, resetting, snap.SuspendsCompaction, clusterDefault(snap.State.Image)).names()
		resetting = slices.DeleteFunc(resetting, func(name string) bool { return !slices.Contains(pending, name) })
		if len(pending) == 0 {
			next.AppliedGeneration = snap.RS.Generation
		}
	}
	for _, name := range resetting {
		managed[name] = ""
	}
	if next.ManagedKeys = slices.Sorted(maps.Keys(managed)); len(next.ManagedKeys)+len(next.WithoutEffect) == 0 {
		return nil
	}
	return &next
}

// withoutEffect returns the ignored configs of the spec and of the metadata, with the reasons.
func withoutEffect(snap observed.Snapshot, resolved brokerconfig.Resolved) map[string]string {
	reasons := maps.Clone(resolved.WithoutEffect)
	add := func(name string) {
		if reason := brokerconfig.StoredWithoutEffect(name); reason != "" {
			reasons[name] = reason
		}
	}
	image := snap.State.Image
	if image == nil {
		for _, name := range storedStatus(snap).WithoutEffect {
			add(name)
		}
		return reasons
	}
	for name := range clusterDefault(image).All() {
		add(name)
	}
	for broker := range image.Brokers() {
		for name := range image.Config(metadata.ResourceBroker, brokerconfig.ResourceName(broker.ID)).All() {
			add(name)
		}
	}
	return reasons
}
