package operate

import (
	"fmt"
	"testing"

	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
)

func TestARemovalRemovesOnlyTheChosenBrokers(t *testing.T) {
	const held = `, status: {guarded: {settings: '{"brokers":[0,2,3]}', held: [spec.removedBrokers]}}`
	for _, c := range []struct {
		object  string
		removal removal
		want    string
	}{
		{"spec: {replicas: 4}", removal{brokers: []int32{1, 1}}, `[0 2 3], undo {"replicas":4,"removedBrokers":[]}`},
		{"spec: {replicas: 3}", removal{[]int32{2, 0}, true}, `[1 3 4], undo {"replicas":3,"removedBrokers":[3,4]}`},
		{"spec: {replicas: 3, removedBrokers: [1]}", removal{brokers: []int32{1}}, "[0 2 3], undo <nil>"},
		{"spec: {replicas: 3}" + held, removal{brokers: []int32{2}}, `[0 3], undo {"replicas":3,"removedBrokers":[1]}`},
		{"spec: {replicas: 2}", removal{brokers: []int32{1000}}, "its spec has no broker 1000; choose broker 0 or 1"},
		{"spec: {replicas: 1}", removal{brokers: []int32{0}}, "no broker would remain; add --replace"},
		{
			"spec: {replicas: 3, quorum: {voters: 3, mode: Combined}}", removal{brokers: []int32{0}},
			"its 3 voters need as many brokers; add --replace, or lower spec.quorum.voters",
		},
		{"spec: {replicas: 4}, status: {clusterId: a}", removal{brokers: []int32{1}}, "its operator would remove the highest ID instead; upgrade the operator first"},
	} {
		var rs hwv1alpha1.ReplicaSet
		if err := yaml.UnmarshalStrict([]byte("{"+c.object+"}"), &rs); err != nil {
			t.Fatal(err)
		}
		var report Report
		err := c.removal.request(&rs, &report)
		got := fmt.Sprintf("%v, undo %v", omission.InForce(&rs).BrokerIDs(), report.Undo)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%+v of {%s}: got %q, want %q", c.removal, c.object, got, c.want)
		}
	}
}
