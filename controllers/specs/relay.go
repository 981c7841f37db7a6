package specs

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// LabelRelay is on a RelayPod, with the name of its ReplicaSet.
const LabelRelay = labelPrefix + "relay"

// RelayPod builds the pod through which a tenant's plugin reaches the brokers. It is deleted with the User, whose status has the
// image. It sets no user id, because the image has one and a platform may assign another.
func RelayPod(rs *hwv1alpha1.ReplicaSet, u *hwv1alpha1.User) *corev1.Pod {
	owner := metav1.OwnerReference{APIVersion: hwv1alpha1.GroupVersion.String(), Kind: hwv1alpha1.KindUser, Name: u.Name, UID: u.UID}
	// A quota can require both requests and limits.
	resources := corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: resource.MustParse("64Mi")},
		Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("500m"), corev1.ResourceMemory: resource.MustParse("64Mi")},
	}
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: u.Namespace, Name: "highwater-relay-" + rs.Namespace + "-" + rs.Name,
			Labels: map[string]string{LabelRelay: rs.Name}, OwnerReferences: []metav1.OwnerReference{owner},
		},
		Spec: corev1.PodSpec{
			RestartPolicy: corev1.RestartPolicyNever, AutomountServiceAccountToken: new(false), EnableServiceLinks: new(false),
			Containers: []corev1.Container{{
				Name: "relay", Image: u.Status.RelayImage, SecurityContext: containerSecurityContext(), Resources: resources,
				Command: []string{"/highwater-node", "relay", BootstrapHost(rs), NodesServiceName(rs) + "." + rs.Namespace + ".svc"},
			}},
		},
	}
}
