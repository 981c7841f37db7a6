package apiview

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestContainerImageSkipsASidecar(t *testing.T) {
	pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "proxy", Image: "mesh"}, {Name: "node", Image: "highwater"}}}}
	if got := ContainerImage(pod, "node"); got != "highwater" {
		t.Errorf("got %q", got)
	}
}
