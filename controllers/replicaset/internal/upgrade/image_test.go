package upgrade

import (
	"context"
	"errors"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/release"
)

// imageChange is a finalized cluster whose spec has a new image.
type imageChange struct {
	*WithT
	t      *testing.T
	snap   observed.Snapshot
	server client.Client
	memory Memory
	// denial is what admission responds to a new pod.
	denial error
}

func newImageChange(t *testing.T) *imageChange {
	c := &imageChange{WithT: NewWithT(t), t: t, snap: fixture.Healthy()}
	c.snap.RS.Spec.Image = "highwater:next"
	c.snap.RS.Status.Format = &hwv1alpha1.FormatStatus{Version: int32(release.Current)}
	c.server = fake.NewClientBuilder().WithInterceptorFuncs(interceptor.Funcs{
		Create: func(ctx context.Context, server client.WithWatch, object client.Object, options ...client.CreateOption) error {
			if c.denial != nil {
				return c.denial
			}
			object.SetCreationTimestamp(metav1.NewTime(c.snap.Now))
			return server.Create(ctx, object, options...)
		},
	}).Build()
	return c
}

func (c *imageChange) check() (Verdict, error) {
	return CheckImage(c.t.Context(), fixture.API(c.snap.RS, c.server, c.server), &c.memory, c.snap, specs.Defaults{}, []int32{0})
}

func (c *imageChange) probes() []corev1.Pod {
	var pods corev1.PodList
	c.Expect(c.server.List(c.t.Context(), &pods)).To(Succeed())
	return pods.Items
}

func (c *imageChange) startProbe(status corev1.PodStatus) {
	c.Expect(c.check()).To(Equal(Probing))
	probe := &c.probes()[0]
	probe.Status = status
	c.Expect(c.server.Status().Update(c.t.Context(), probe)).To(Succeed())
}

// expectAdmitted also checks that no probe competes with the replaced pods for a quota or a host.
func (c *imageChange) expectAdmitted() {
	c.t.Helper()
	for range 3 {
		c.Expect(c.check()).To(Equal(Admitted))
		c.denial = nil
	}
	c.Expect(c.probes()).To(BeEmpty())
}

var succeeded = corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
	Name: specs.ContainerName, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}},
}}}

func TestAProbeThatIsDeniedDoesNotPreventAnUpdate(t *testing.T) {
	for name, denial := range map[string]error{
		"quota":      apierrors.NewForbidden(corev1.Resource("pods"), "probe", errors.New("exceeded quota: pods")),
		"LimitRange": apierrors.NewForbidden(corev1.Resource("pods"), "probe", errors.New("minimum memory usage per Container is 256Mi")),
		"webhook":    apierrors.NewBadRequest("the label team is required"),
	} {
		t.Run(name, func(t *testing.T) {
			c := newImageChange(t)
			c.denial = denial
			c.expectAdmitted()
		})
	}
}

func TestAProbeThatFitsOnNoHostDoesNotPreventAnUpdate(t *testing.T) {
	c := newImageChange(t)
	c.startProbe(corev1.PodStatus{Conditions: []corev1.PodCondition{
		{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable},
	}})
	c.Expect(c.check()).To(Equal(Probing))
	c.snap.Now = c.snap.Now.Add(report.RetryDelay)
	c.expectAdmitted()
}

func TestAnOrphanedProbeIsReplaced(t *testing.T) {
	c := newImageChange(t)
	c.startProbe(succeeded)
	c.snap.RS.UID = "recreated"
	c.Expect(c.check()).To(Equal(Probing))
	c.Expect(c.probes()).To(BeEmpty())
	c.startProbe(succeeded)
	c.expectAdmitted()
}
