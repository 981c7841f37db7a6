package specs_test

import (
	"os"
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"
)

// Cluster Autoscaler looks up a pod's controller by kind and name, without its group or UID.
func TestThePlaceholderStandsInForTheOwnerWithoutSelectingPods(t *testing.T) {
	g := NewWithT(t)
	text, err := os.ReadFile("../../config/autoscaler/placeholder.yaml")
	g.Expect(err).NotTo(HaveOccurred())
	var placeholder appsv1.ReplicaSet
	g.Expect(yaml.UnmarshalStrict(text, &placeholder)).To(Succeed())
	g.Expect(placeholder.Spec.Replicas).To(HaveValue(BeZero()))
	for _, id := range []int32{0, 1000} {
		p := pod(t, set(full), id, true)
		g.Expect(metav1.GetControllerOf(p)).To(And(HaveField("Kind", placeholder.Kind), HaveField("Name", placeholder.Name)))
		g.Expect(labels.SelectorFromSet(placeholder.Spec.Selector.MatchLabels).Matches(labels.Set(p.Labels))).To(BeFalse())
		g.Expect(p.Spec.Volumes).To(HaveEach(And(HaveField("EmptyDir", BeNil()), HaveField("HostPath", BeNil()))), "local storage also blocks a drain")
	}
}
