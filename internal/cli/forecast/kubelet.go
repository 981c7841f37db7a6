package forecast

import (
	"maps"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func nodeID(pod *corev1.Pod) int32 {
	id, _ := strconv.ParseInt(pod.Labels[specs.LabelNodeID], 10, 32) // The operator ignores a pod without the label.
	return int32(id)
}

// resumeStarts lets the pods start that the operator is waiting for, unless they show signs of failing.
func (s *simulation) resumeStarts() {
	status := &s.replicaSet().Status
	progressing := meta.FindStatusCondition(status.Conditions, hwv1alpha1.ReplicaSetProgressing)
	if progressing != nil && stalledOnPod(progressing.Reason) {
		return
	}
	for _, pod := range all[*corev1.Pod](s.api.store) {
		id := nodeID(pod)
		replaced := slices.ContainsFunc(status.Disruptions, func(d hwv1alpha1.Disruption) bool { return d.NodeID == id && d.PodUID != string(pod.UID) })
		isNew := slices.ContainsFunc(status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == id && !n.Formatted })
		failing := slices.ContainsFunc(pod.Status.ContainerStatuses, isFailing)
		if (replaced || isNew) && !failing && pod.Spec.NodeName != "" && pod.DeletionTimestamp.IsZero() {
			s.starting[pod.Name] = true
		}
	}
}

func stalledOnPod(reason string) bool {
	return reason == hwv1alpha1.ReasonRollStalled || reason == hwv1alpha1.ReasonPodStalled
}

// isFailing reports whether a container has crashed or cannot start. The operator reports RollStalled only later.
func isFailing(c corev1.ContainerStatus) bool {
	return c.RestartCount > 0 || apiview.StartFailure(c) != ""
}

// runKubelets advances pods and volumes. A new pod is scheduled in one round and starts in the next, so that the
// operator can assign its rack.
func (s *simulation) runKubelets() error {
	for _, pod := range all[*corev1.Pod](s.api.store) {
		previous := s.stopped[pod.Name]
		switch {
		case s.isProbe(pod):
			s.runProbe(pod)
		case pod.DeletionTimestamp != nil && time.Now().Before(pod.DeletionTimestamp.Time): // After that time, it is stuck.
			s.api.remove(pod)
			s.stop(pod, -1)
			s.rec.changes++
		case !s.starting[pod.Name]:
		case pod.Spec.NodeName == "" && previous.pod != nil && previous.pod.Spec.NodeName != "":
			scheduled := pod.DeepCopy()
			scheduled.Spec.NodeName = previous.pod.Spec.NodeName
			s.api.write(pod, scheduled)
		default:
			if err := s.start(pod); err != nil {
				return err
			}
		}
	}
	s.provisionVolumes()
	s.assignAddresses()
	return nil
}

func (s *simulation) start(pod *corev1.Pod) error {
	rs, id := s.inForce(), nodeID(pod)
	claim := get[*corev1.PersistentVolumeClaim](s.api.store, specs.ClaimName(rs, id))
	if claim == nil {
		return nil
	}
	volume, _ := specs.ClaimIdentity(rs, claim)
	delete(s.starting, pod.Name)
	ready := pod.DeepCopy()
	ready.Status = corev1.PodStatus{
		Phase:      corev1.PodRunning,
		Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()}},
	}
	s.api.write(pod, ready)
	return s.kafka.start(rs, specs.NodeOf(rs, id, pod), volume, s.rackOf(pod))
}

func (s *simulation) rackOf(pod *corev1.Pod) string {
	if pod.Annotations[specs.AnnotationRackKey] == "" {
		return ""
	}
	if rack, assigned := nodeapi.ParseRack(pod.Annotations[specs.AnnotationRack]); assigned {
		return rack
	}
	if rack := s.kafka.rack(nodeID(pod)); rack != "" {
		return rack
	}
	brokers := map[string]int{}
	for _, node := range specs.Nodes(s.inForce()) {
		if rack := s.kafka.rack(node.ID); rack != "" {
			brokers[rack]++
		}
	}
	if len(brokers) == 0 {
		return ""
	}
	rack := slices.MinFunc(slices.Sorted(maps.Keys(brokers)), func(a, b string) int { return brokers[a] - brokers[b] })
	s.rec.assume("the scheduler puts pod %s into rack %s, which has the fewest brokers", pod.Name, rack)
	return rack
}

// provisionVolumes completes expansions, and removes the deleted PVCs that no pod uses.
func (s *simulation) provisionVolumes() {
	rs := s.inForce()
	for _, claim := range all[*corev1.PersistentVolumeClaim](s.api.store) {
		volume, known := specs.ClaimIdentity(rs, claim)
		requested, capacity := claim.Spec.Resources.Requests.Storage(), claim.Status.Capacity.Storage()
		switch {
		case !claim.DeletionTimestamp.IsZero() && (s.isProbe(claim) || known && get[*corev1.Pod](s.api.store, specs.PodName(rs, volume.NodeID)) == nil):
			s.api.write(claim, nil)
		case !capacity.IsZero() && capacity.Cmp(*requested) < 0:
			grown := claim.DeepCopy()
			grown.Status.Capacity[corev1.ResourceStorage] = *requested
			s.api.write(claim, grown)
		}
	}
}
