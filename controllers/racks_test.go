package controllers_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

var _ = Describe("A broker's rack", func() {
	DescribeTable("is the label of its Kubernetes node, and a missing label is reported", func(ctx SpecContext, key string) {
		f := newFixture(ctx)
		f.start(ctx, withFields("rack: {topologyKey: "+key+"}"))
		for name, labels := range map[string]map[string]string{"logs-0": {key: "a"}, "logs-1": {key: "b"}, "logs-2": nil, "logs-1000": {key: "c"}} {
			node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: f.namespace + "-" + name, Labels: labels}}
			Expect(api.Create(ctx, node)).To(Succeed())
			pod := f.pods(ctx)[name]
			Expect(api.SubResource("binding").Create(ctx, &pod, &corev1.Binding{Target: corev1.ObjectReference{Name: node.Name}})).To(Succeed())
		}
		Eventually(func() map[string]string {
			racks := map[string]string{}
			for name, pod := range f.pods(ctx) {
				if rack, assigned := pod.Annotations[specs.AnnotationRack]; assigned {
					racks[name] = rack
				}
			}
			return racks
		}).Should(Equal(map[string]string{"logs-0": "a", "logs-1": "b", "logs-2": nodeapi.RackLabelMissing}))
		Expect(f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionTrue, hwv1alpha1.ReasonSpecNotApplied).Message).
			To(And(HavePrefix("spec.rack.topologyKey: brokers 2 "), ContainSubstring(key)))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing)
	},
		Entry("copied to the pod by Kubernetes", corev1.LabelTopologyZone),
		Entry("read from the Node", "example.com/rack"),
	)
})
