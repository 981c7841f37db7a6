package user

import (
	"testing"

	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/resolved"
)

func TestAReaderIsUnchangedUntilTheNamespacesAreIdentified(t *testing.T) {
	set := &resolved.ReplicaSet{}
	set.Namespace, set.Name = "kafka", "logs"
	set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop.", Topics: &hwv1alpha1.TenantTopics{}}}
	for _, owner := range []string{"shop", "kafka"} {
		g, topic := NewWithT(t), &hwv1alpha1.Topic{}
		topic.Namespace, topic.Name, topic.Spec.ReplicaSetRef = owner, "shop.orders", hwv1alpha1.ReplicaSetReference{Namespace: "kafka", Name: "logs"}
		o := &observed{set: set, state: cluster.State{Image: newBench(t).Image(), Reach: cluster.Following}}
		g.Expect(new(Reconciler).inGrantedNamespaces(t.Context(), o, []*hwv1alpha1.Topic{topic})).To(ConsistOf(topic))
		g.Expect(o.reachable()).To(BeFalse(), owner)
	}
}
