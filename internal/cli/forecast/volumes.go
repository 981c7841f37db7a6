package forecast

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// StorageClassMissing is the reason of a warning about a new storage class.
const StorageClassMissing = "StorageClassMissing"

func (s *simulation) isProbe(object client.Object) bool {
	return object.GetName() == specs.VolumeProbeName(s.current) || object.GetName() == specs.ImageProbeName(s.current)
}

// onProbeWritten adds one step for the pod and the PVC that test a storage class.
func (s *simulation) onProbeWritten(before, after client.Object) {
	if claim, isClaim := after.(*corev1.PersistentVolumeClaim); isClaim && before == nil {
		_, volume, _ := strings.Cut(claim.Annotations[specs.AnnotationProbeFor], ": ")
		s.rec.step(TestVolume, claim.Name, volume)
		s.probed = append(s.probed, claim)
	}
	if _, isPod := after.(*corev1.Pod); isPod && before == nil {
		s.starting[after.GetName()] = true
	}
}

var failedProbeReasons = []string{hwv1alpha1.ReasonVolumeReplacementBlocked, hwv1alpha1.ReasonRollbackRefused, hwv1alpha1.ReasonRollStalled}

// runProbe lets a probe succeed, unless the operator has already reported that it does not.
func (s *simulation) runProbe(pod *corev1.Pod) {
	switch {
	case !pod.DeletionTimestamp.IsZero():
		s.api.write(pod, nil)
	case s.starting[pod.Name] || !slices.Contains(failedProbeReasons, progressReason(s.current)):
		ended := pod.DeepCopy()
		ended.Status = corev1.PodStatus{Phase: corev1.PodSucceeded, ContainerStatuses: []corev1.ContainerStatus{{
			Name: specs.ContainerName, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}},
		}}}
		s.api.write(pod, ended)
	}
}

func progressReason(rs *resolved.ReplicaSet) string {
	if c := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetProgressing); c != nil {
		return c.Reason
	}
	return ""
}

// onClaimDeleted adds a step, and counts the replicas that the node copies if the PVC is being replaced.
func (s *simulation) onClaimDeleted(claim *corev1.PersistentVolumeClaim) {
	replaced := s.lastEvent.Reason == hwv1alpha1.EventVolumeRetired
	s.lastEvent.Reason = ""
	if !replaced {
		s.rec.step(DeletePVC, claim.Name, "its data is destroyed")
		return
	}
	rs := s.inForce()
	identity, _ := specs.ClaimIdentity(rs, claim)
	node := specs.Node{ID: identity.NodeID, Role: specs.RoleOf(rs, identity.NodeID)}
	s.rec.step(DeletePVC, claim.Name, "replaced with "+specs.DescribeVolume(rs, node))
	if s.kafka.controller == nil {
		return
	}
	copied := Rereplication{Broker: identity.NodeID}
	if s.kafka.sizes != nil {
		copied.Bytes = new(int64)
	}
	for topic := range s.kafka.controller.Image().Topics() {
		for index, p := range topic.Partitions() {
			if !slices.Contains(p.Replicas, ident.NodeID(identity.NodeID)) {
				continue
			}
			if copied.Replicas++; copied.Bytes != nil {
				bytes, _ := s.kafka.copiedBytes(cluster.PartitionRef{Topic: topic.Name, Index: index}) // A new partition is empty.
				*copied.Bytes += bytes
			}
		}
	}
	if copied.Replicas > 0 {
		s.rec.plan.Rereplications = append(s.rec.plan.Rereplications, copied)
	}
}

// vacates reports whether a move takes a replica that its partition needs off a volume that is to be replaced.
func (s *simulation) vacates(topic string, from []int32, broker int32) bool {
	rs := s.inForce()
	node, claim := specs.Node{ID: broker, Role: specs.RoleOf(rs, broker)}, get[*corev1.PersistentVolumeClaim](s.api.store, specs.ClaimName(rs, broker))
	if claim == nil || rs.Spec.Storage.UpdatePolicy != hwv1alpha1.VolumesReplace {
		return false
	}
	return specs.ClaimMismatches(rs, node, claim) && len(from) <= int(loss.Effective(rs, topicconfig.In(s.kafka.controller.Image(), topic)).MinInsyncReplicas)
}

// warnOfMissingClasses cannot report a blocker, because PersistentVolumes can name a class that has no object.
func (s *simulation) warnOfMissingClasses(ctx context.Context) {
	for _, claim := range s.probed {
		class := claim.Spec.StorageClassName
		if class != nil && apierrors.IsNotFound(s.api.Client.Get(ctx, client.ObjectKey{Name: *class}, &storagev1.StorageClass{})) {
			s.rec.plan.Warnings = appendNew(s.rec.plan.Warnings, Notice{
				Object: idOf(s.current.Object(), s.current.Name), Reason: StorageClassMissing,
				Message: fmt.Sprintf("StorageClass %s does not exist; unless PersistentVolumes name it, its test fails and the operator keeps the old volumes", *class),
			})
		}
	}
}
