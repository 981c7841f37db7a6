package session

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/relay"
)

// relayFixture is a tenant whose relay Jobs get a pod with the next of states when they are created. Pods outlast their Jobs.
type relayFixture struct {
	*secured
	*relayPod
	states []corev1.ContainerState
}

func newRelayFixture(t *testing.T, states ...corev1.ContainerState) *relayFixture {
	f := &relayFixture{secured: newTenant(t, hwv1alpha1.UserPassword, hwv1alpha1.AuthenticationPlain, "PLAIN"), states: states}
	wanted := specs.RelayJob(f.names, f.addTenantUser("owner", "other", hwv1alpha1.UserPassword))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := relay.Server{Domains: wanted.Spec.Template.Spec.Containers[0].Command[2:], IdleTimeout: time.Hour, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("tcp", string(f.local.(localAt)))
	}}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(t.Context(), listener) })
	t.Cleanup(serving.Wait)
	kubelet := interceptor.Funcs{Create: func(ctx context.Context, c client.WithWatch, o client.Object, _ ...client.CreateOption) error {
		o.SetUID(types.UID(fmt.Sprint("job-", len(f.states))))
		pod := &corev1.Pod{ObjectMeta: *o.(*batchv1.Job).Spec.Template.ObjectMeta.DeepCopy()}
		pod.Namespace, pod.Name = o.GetNamespace(), fmt.Sprint("pod-", 9-len(f.states))
		pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(o, batchv1.SchemeGroupVersion.WithKind("Job"))}
		pod.Status.ContainerStatuses, f.states = []corev1.ContainerStatus{{Name: "relay", State: f.states[0]}}, f.states[1:]
		if err := c.Create(ctx, o); err != nil {
			return err
		}
		return c.Create(ctx, pod)
	}, Delete: func(ctx context.Context, c client.WithWatch, o client.Object, options ...client.DeleteOption) error {
		if policy := new(client.DeleteOptions).ApplyOptions(options).PropagationPolicy; policy == nil || *policy != metav1.DeletePropagationBackground {
			t.Error("deleting the Job orphans its pod")
		}
		return c.Delete(ctx, o, options...)
	}}
	f.relayPod = &relayPod{
		kube: interceptor.NewClient(f.Kube, kubelet), wanted: wanted, notices: io.Discard,
		forward: func(context.Context, string) (net.Conn, error) { return net.Dial("tcp", listener.Addr().String()) },
	}
	return f
}

var running = corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}

func TestATenantLogsInThroughARelayThatReplacesAnEndedOne(t *testing.T) {
	f := newRelayFixture(t, corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}, running)
	k, err := f.newConnector(t.Context())
	if err == nil {
		err = f.start(t.Context())
	}
	if err != nil || len(f.states) > 0 {
		t.Fatalf("%v, with %d pods to go", err, len(f.states))
	}
	k.tenant = &tenantRoute{seeds: []string{specs.ListenerBootstrapAddress(f.names, clientPort)}, dial: f.dial}
	if _, err := k.findSeed(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestARelayThatCannotStartIsReportedAndReplaced(t *testing.T) {
	f := newRelayFixture(t, corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff", Message: "denied"}}, running)
	wantError(t, f.start(t.Context()), "it is ImagePullBackOff: denied", "external listener")
	if err := f.start(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestCompletionStartsNoRelay(t *testing.T) {
	f := newRelayFixture(t)
	f.passive = true
	wantError(t, f.start(t.Context()), "not found")
}

func TestAJobWithoutAPodIsAwaitedUnlessItHasLostIt(t *testing.T) {
	for failed, ended := range []bool{false, true} {
		job := &batchv1.Job{Status: batchv1.JobStatus{Failed: int32(failed)}}
		if state := relayStateOf(job, nil); state.ended != ended || state.failure != nil || state.awaited == nil {
			t.Errorf("with %d failed pods: %+v", failed, state)
		}
	}
}
