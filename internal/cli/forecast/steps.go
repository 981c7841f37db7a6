package forecast

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// stoppedPod is a deleted pod, and the index of the step that deleted it, or -1 if it was terminating already.
type stoppedPod struct {
	pod  *corev1.Pod
	step int
}

// onWrite turns a write to the API server into a step.
func (s *simulation) onWrite(before, after client.Object) {
	subject := after
	if after == nil {
		subject = before
	}
	if s.isProbe(subject) {
		s.onProbeWritten(before, after)
		return
	}
	switch object := subject.(type) {
	case *eventsv1.Event:
		s.onEvent(object)
	case *corev1.Pod:
		if before == nil {
			s.onPodCreated(object)
		} else if after == nil {
			why, _ := strings.CutPrefix(s.lastEvent.Note, "deleting pod "+object.Name+": ")
			s.stop(object, s.rec.step(RemovePod, object.Name, why))
		}
	case *corev1.PersistentVolumeClaim:
		was, existed := before.(*corev1.PersistentVolumeClaim)
		switch size := object.Spec.Resources.Requests.Storage(); {
		case !existed:
			s.rec.step(CreatePVC, object.Name, size.String())
		case after == nil:
			s.onClaimDeleted(object)
		case !size.Equal(*was.Spec.Resources.Requests.Storage()):
			s.rec.step(ExpandPVC, object.Name, fmt.Sprintf("from %s to %s", was.Spec.Resources.Requests.Storage(), size))
		}
	case *corev1.ConfigMap:
		if was, existed := before.(*corev1.ConfigMap); existed && !maps.Equal(settingsIn(was), settingsIn(object)) && s.rec.plan.Targets(UpdateConfigMap) == nil {
			s.rec.step(UpdateConfigMap, object.Name, "the nodes' configuration")
		}
	}
}

// settingsIn omits the gated brokers and the list of Users, which change with restarts.
func settingsIn(config *corev1.ConfigMap) map[string]string {
	files := maps.Clone(config.Data)
	delete(files, nodeapi.GatedBrokersFile)
	delete(files, access.RosterFile)
	return files
}

func (s *simulation) onEvent(event *eventsv1.Event) {
	s.lastEvent = *event
	if event.Reason == hwv1alpha1.EventOutageExpected || event.Reason == hwv1alpha1.EventUnmanagedConfig || event.Reason == hwv1alpha1.EventConfigWithoutEffect {
		notice := Notice{Object: event.Regarding.Kind + "/" + event.Regarding.Name, Reason: event.Reason, Message: event.Note}
		s.rec.plan.Warnings = appendNew(s.rec.plan.Warnings, notice)
	}
}

func (s *simulation) stop(pod *corev1.Pod, step int) {
	s.stopped[pod.Name] = stoppedPod{pod, step}
	delete(s.starting, pod.Name)
	s.kafka.stop(ident.NodeID(nodeID(pod)))
}

// onPodCreated adds a step, or turns the one that deleted the node's previous pod into a restart.
func (s *simulation) onPodCreated(pod *corev1.Pod) {
	s.starting[pod.Name] = true
	rs, id := s.inForce(), nodeID(pod)
	node, stage := specs.NodeOf(rs, id, pod), specs.StageOf(pod)
	if stage != hwv1alpha1.TLSOff {
		s.rec.assume("the certificates and any Secrets that the spec names are valid: a plan reads no Secrets")
	}
	previous, replaces := s.stopped[pod.Name]
	if !replaces || previous.step < 0 {
		s.rec.step(AddPod, pod.Name, roleNames[node.Role])
		return
	}
	step := &s.rec.plan.Steps[previous.step]
	step.Action = RestartPod
	if causes := specs.RestartCauses(s.current, specs.NodeOf(rs, id, previous.pod), rs, node); len(causes) > 0 {
		step.Detail = strings.Join(causes, ", ") + " changed"
	}
	if stage != specs.StageOf(previous.pod) {
		step.Detail += fmt.Sprintf(" (TLS stage %s)", stage)
	}
}

var roleNames = map[hwv1alpha1.NodeRole]string{
	hwv1alpha1.RoleData: "broker", hwv1alpha1.RoleVoter: "voter", hwv1alpha1.RoleCombined: "broker and voter",
}

// causeOfMove names the operation of the ReplicaSet reconciler that a reassignment belongs to.
func (s *simulation) causeOfMove(topic string, from, to []int32) string {
	for _, node := range s.inForce().Status.Nodes {
		switch {
		case !slices.Contains(from, node.ID) || slices.Contains(to, node.ID):
		case node.Removing:
			return fmt.Sprintf("to empty broker %d", node.ID)
		case s.vacates(topic, from, node.ID):
			return fmt.Sprintf("to stay available while the volume of broker %d is replaced", node.ID)
		}
	}
	if len(to) > len(from) {
		return "to raise the replication factor of " + topic
	}
	return "to rebalance"
}
