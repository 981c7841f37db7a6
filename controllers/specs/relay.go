package specs

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/release"
)

// LabelRelay is on a RelayJob and its pod, with the name of the ReplicaSet.
const LabelRelay = labelPrefix + "relay"

const (
	// firstWithRelay is the first release whose image has the relay.
	firstWithRelay release.Version = 5
	// relayTTLSeconds lets a waiting plugin read why a relay has failed.
	relayTTLSeconds = 10
	// relayDeadlineSeconds ends a pod that never starts, or that a service mesh's container keeps running. A command that
	// still needs the relay starts another.
	relayDeadlineSeconds = 3600
)

// RelayImage returns the nodes' image, which the cluster's registry has and its policies admit, or defaultImage while a node runs a
// release without the relay. rs has the spec in force.
func RelayImage(rs *hwv1alpha1.ReplicaSet, defaultImage string) string {
	for old := range firstWithRelay {
		if slices.ContainsFunc(rs.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.Version == old.String() }) {
			return defaultImage
		}
	}
	return cmp.Or(rs.Spec.Image, defaultImage)
}

// RelayJob builds the Job through whose pod a tenant's plugin reaches the brokers. Kubernetes deletes both once the relay
// has exited for being idle, even if the plugin was killed, and with the User, whose status has the image. It sets no user
// id, because the image has one and a platform may assign another.
func RelayJob(rs *hwv1alpha1.ReplicaSet, u *hwv1alpha1.User) *batchv1.Job {
	owner := metav1.OwnerReference{APIVersion: hwv1alpha1.GroupVersion.String(), Kind: hwv1alpha1.KindUser, Name: u.Name, UID: u.UID}
	// A Job's name has at most 63 characters.
	name := fmt.Sprintf("highwater-relay-%.5x", sha256.Sum256([]byte(rs.Namespace+"/"+rs.Name)))
	labels := map[string]string{LabelRelay: rs.Name}
	// A quota can require both requests and limits.
	resources := corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: resource.MustParse("64Mi")},
		Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("500m"), corev1.ResourceMemory: resource.MustParse("64Mi")},
	}
	return &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Namespace: u.Namespace, Name: name, Labels: labels, OwnerReferences: []metav1.OwnerReference{owner}},
		Spec: batchv1.JobSpec{
			BackoffLimit: new(int32(0)), TTLSecondsAfterFinished: new(int32(relayTTLSeconds)), ActiveDeadlineSeconds: new(int64(relayDeadlineSeconds)),
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{
				RestartPolicy: corev1.RestartPolicyNever, AutomountServiceAccountToken: new(false), EnableServiceLinks: new(false),
				Containers: []corev1.Container{{
					Name: "relay", Image: u.Status.RelayImage, ImagePullPolicy: corev1.PullIfNotPresent,
					SecurityContext: containerSecurityContext(), Resources: resources,
					Command: []string{"/highwater-node", "relay", BootstrapHost(rs), NodesServiceName(rs) + "." + rs.Namespace + ".svc"},
				}},
			}},
		},
	}
}
