package omission

import (
	"encoding/json"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// allBrokerSpecs has up to 4 brokers, with each subset of the IDs 0 to 4 removed.
func allBrokerSpecs() (all []spec) {
	for i := range 4 << 5 {
		removed := slices.DeleteFunc([]int32{0, 1, 2, 3, 4}, func(id int32) bool { return i>>id&1 == 0 })
		all = append(all, spec{Replicas: int32(1 + i>>5), RemovedBrokers: &removed})
	}
	return all
}

func TestNoManifestSwapsABrokerThatItDoesNotName(t *testing.T) {
	for _, before := range allBrokerSpecs() {
		for _, after := range allBrokerSpecs() {
			recorded, inForce := record{}.next(&hwv1alpha1.ReplicaSet{}, before).brokers, after
			removed, held := holdRemovedBrokers(recorded, &after)
			if removed != nil {
				inForce.RemovedBrokers = &removed
				confirmed := spec{Replicas: after.Replicas}
				err := json.Unmarshal([]byte(held.Confirm), &confirmed.RemovedBrokers)
				if again, _ := holdRemovedBrokers(recorded, &confirmed); err != nil || again != nil || !slices.Equal(brokerIDs(confirmed), brokerIDs(after)) {
					t.Fatalf("from %v to %v: %s does not confirm the change", brokerIDs(before), brokerIDs(after), held.Confirm)
				}
			}
			was, is := sets.New(brokerIDs(before)...), sets.New(brokerIDs(inForce)...)
			if unnamed := was.Difference(is).Delete(*after.RemovedBrokers...); len(unnamed) > 0 && len(is.Difference(was)) > 0 {
				t.Fatalf("from %v to %v: the brokers become %v", brokerIDs(before), brokerIDs(after), brokerIDs(inForce))
			}
		}
	}
}
