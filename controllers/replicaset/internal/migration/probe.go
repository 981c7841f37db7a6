package migration

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/retention"
	"github.com/highwater-io/highwater/controllers/specs"
)

const (
	// annotationVerified records, on a PVC that is to be replaced, the kind of volume that a probe has mounted.
	annotationVerified = "replication.highwater.dev/replacement-verified"
	// probeDelay is how long a probe may take before it needs an administrator. An autoscaler may have to add a host.
	probeDelay = 15 * time.Minute
)

// verified reports whether a probe or another node has used a volume like the one that the node is to get.
func verified(snap observed.Snapshot, node specs.Node) bool {
	size := specs.ClaimSize(snap.RS, node)
	return slices.ContainsFunc(snap.Nodes, func(other specs.Node) bool {
		c, has := snap.Claims[other.ID]
		return has && (c.Annotations[annotationVerified] == specs.DescribeVolume(snap.RS, node) ||
			c.Formatted && specs.ClaimHasClass(snap.RS, node, c.PersistentVolumeClaim) && size.Equal(*c.Spec.Resources.Requests.Storage()))
	})
}

// probe tests that the storage provides the node's new volume, and records the success on its current PVC.
func (o *operation) probe(ctx context.Context, node specs.Node) error {
	snap := o.Snapshot
	wantedClaim, wantedPod, err := o.Defaults.VolumeProbe(snap.RS, node)
	if err != nil {
		return err
	}
	volume, claim, pod := specs.DescribeVolume(snap.RS, node), &corev1.PersistentVolumeClaim{}, &corev1.Pod{}
	testing := fmt.Sprintf("waiting for pod and PVC %s, which test a volume of %s", wantedPod.Name, volume)
	for _, pair := range [][2]client.Object{{wantedClaim, claim}, {wantedPod, pod}} {
		wanted, existing := pair[0], pair[1]
		switch err := o.api.Live.Get(ctx, client.ObjectKeyFromObject(wanted), existing); {
		case apierrors.IsNotFound(err):
			o.keepProbe = true
			o.report(testing)
			_, err = o.api.Attempt(findings.CreateProbe, wanted, func() error { return o.api.Client.Create(ctx, wanted) })
			return err
		case err != nil:
			return kube.Describe(err, "read", wanted)
		case !specs.IsOwner(snap.RS, existing):
			o.block(fmt.Sprintf("another application has a pod or PVC named %s, which the operator needs to test the storage class: rename it", wanted.GetName()))
			return nil
		case !existing.GetDeletionTimestamp().IsZero() || existing.GetAnnotations()[specs.AnnotationProbeFor] != wanted.GetAnnotations()[specs.AnnotationProbeFor]:
			o.report(testing) // Advance removes the earlier probe.
			return nil
		}
	}
	o.keepProbe = true
	switch container := observed.ContainerStatus(pod); {
	case specs.ClaimMismatches(snap.RS, node, claim): // Each new volume would be replaced again.
		o.block(fmt.Sprintf("admission has changed PVC %s, which requested %s: put its class and size in the spec, or exempt the PVCs and delete that one and its pod to retry",
			claim.Name, volume))
	case container != nil && container.State.Terminated != nil && container.State.Terminated.ExitCode == 0:
		o.report(testing)
		c := snap.Claims[node.ID]
		changed := c.DeepCopy()
		metav1.SetMetaDataAnnotation(&changed.ObjectMeta, annotationVerified, volume)
		_, err = o.api.Attempt(findings.Annotate, changed, func() error { return o.api.Client.Patch(ctx, changed, client.MergeFrom(c.PersistentVolumeClaim)) })
	case observed.HasEnded(pod) || snap.Now.Sub(pod.CreationTimestamp.Time) >= probeDelay:
		o.block(fmt.Sprintf("pod %s has not run on a volume of %s (%s): check the events of that pod and its PVC, then correct the spec or delete the pod to retry",
			pod.Name, volume, cmp.Or(probeObstacle(pod), string(pod.Status.Phase))))
	case probeObstacle(pod) != "":
		o.report(fmt.Sprintf("%s (%s)", testing, probeObstacle(pod)))
	default:
		o.report(testing)
	}
	return err
}

// probeObstacle returns why the pod does not run, with the scheduler's explanation, or "" if that is not known.
func probeObstacle(pod *corev1.Pod) string {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Message != "" {
			return fmt.Sprintf("%s: %.400s", c.Reason, c.Message)
		}
	}
	return observed.StuckOn(pod)
}

func (o *operation) removeProbe(ctx context.Context) error {
	rs := o.Snapshot.RS
	meta := metav1.ObjectMeta{Namespace: rs.Namespace, Name: specs.VolumeProbeName(rs)}
	exists := func(object client.Object) (bool, error) {
		err := o.api.Client.Get(ctx, client.ObjectKeyFromObject(object), object)
		return err == nil && specs.IsOwner(rs, object) && object.GetDeletionTimestamp().IsZero(), kube.Describe(client.IgnoreNotFound(err), "read", object)
	}
	pod, claim := &corev1.Pod{ObjectMeta: meta}, &corev1.PersistentVolumeClaim{ObjectMeta: meta}
	found, err := exists(pod)
	if found {
		_, err = o.api.Attempt(findings.Delete, pod, func() error { return o.api.Client.Delete(ctx, pod, client.Preconditions{UID: &pod.UID}) })
	}
	if err != nil {
		return err
	}
	if found, err = exists(claim); !found {
		return err
	}
	return retention.DeleteClaim(ctx, o.api, observed.Claim{PersistentVolumeClaim: claim})
}
