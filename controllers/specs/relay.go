package specs

import (
	"crypto/sha256"
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// LabelRelay is on a RelayJob and its pod, with the name of the ReplicaSet.
const LabelRelay = labelPrefix + "relay"

const (
	// relayTTLSeconds lets a waiting plugin read why a relay has failed.
	relayTTLSeconds = 10
	// relayDeadlineSeconds ends a pod that never starts, or that a service mesh's container keeps running. A command that
	// still needs the relay starts another.
	relayDeadlineSeconds = 3600
)

// RelayJob builds the Job through whose pod a tenant's plugin reaches the brokers. Kubernetes deletes both once the relay
// has exited for being idle, even if the plugin was killed, and with the User, whose status has the image. It sets no user
// id, because the image has one and a platform may assign another.
func RelayJob(rs *resolved.ReplicaSet, u *hwv1alpha1.User) *batchv1.Job {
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
