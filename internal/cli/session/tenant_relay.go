package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/relay"
)

// relayPoll is the pause between the checks of a relay that is starting.
const relayPoll = 200 * time.Millisecond

// relayPod reaches an internal listener from outside the Kubernetes cluster, through a pod in the tenant's namespace. All
// of the tenant's commands share that pod, whose Job removes it when it is idle. It is safe for concurrent use.
type relayPod struct {
	kube client.Client
	// wanted is created unless a Job has its name.
	wanted *batchv1.Job
	// forward opens a connection to a pod.
	forward func(ctx context.Context, pod string) (net.Conn, error)
	notices io.Writer
	// passive keeps it from creating a pod, which shell completion must not do.
	passive bool

	starting sync.Mutex
	// name is that of the pod that start has last found running.
	name atomic.Pointer[string]
}

// dial replaces a relay that has ended while the command ran. Call it after start has succeeded.
func (r *relayPod) dial(ctx context.Context, _, address string) (net.Conn, error) {
	conn, err := r.connect(ctx, address)
	if err == nil || errors.Is(err, relay.ErrTarget) {
		return conn, err
	}
	if err := r.start(ctx); err != nil {
		return nil, err
	}
	return r.connect(ctx, address)
}

func (r *relayPod) connect(ctx context.Context, address string) (net.Conn, error) {
	conn, err := r.forward(ctx, *r.name.Load())
	if err != nil {
		return nil, err
	}
	if err := relay.Connect(ctx, conn, address); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// start returns when the relay responds.
func (r *relayPod) start(ctx context.Context) error {
	r.starting.Lock()
	defer r.starting.Unlock()
	var awaited error
	err := wait.PollUntilContextCancel(ctx, relayPoll, true, func(ctx context.Context) (_ bool, err error) {
		awaited, err = r.advance(ctx)
		return awaited == nil && err == nil, err
	})
	if err == nil {
		return nil
	} else if wait.Interrupted(err) && awaited != nil {
		err = fmt.Errorf("%w; try again, or raise --timeout", awaited)
	}
	return fmt.Errorf("the brokers' names resolve only inside Kubernetes, and relay Job %s/%s is unavailable: %w\n"+
		"It needs the RBAC verbs get, create and delete on jobs, list on pods, and get and create on pods/portforward. "+
		"Or run the command in a pod, or set the User's spec.secret.listener to an external listener", r.wanted.Namespace, r.wanted.Name, err)
}

// advance takes one step towards a relay that responds, and returns what remains to wait for.
func (r *relayPod) advance(ctx context.Context) (awaited, failure error) {
	job := &batchv1.Job{}
	switch err := r.kube.Get(ctx, client.ObjectKeyFromObject(r.wanted), job); {
	case apierrors.IsNotFound(err) && !r.passive:
		fmt.Fprintf(r.notices, "Starting Job %s to reach the brokers. It is removed when it has been idle for %g minutes.\n", r.wanted.Name, relay.IdleTimeout.Minutes())
		return errors.New("it is starting"), client.IgnoreAlreadyExists(r.kube.Create(ctx, r.wanted.DeepCopy()))
	case err != nil:
		return nil, err
	case job.Labels[specs.LabelRelay] == "":
		return nil, errors.New("another Job has its name")
	}
	var pods corev1.PodList
	if err := r.kube.List(ctx, &pods, client.InNamespace(job.Namespace), client.HasLabels{specs.LabelRelay}); err != nil {
		return nil, err
	}
	switch state := relayStateOf(job, pods.Items); {
	case state.running != "":
		r.name.Store(&state.running)
		return r.probe(ctx)
	case !state.ended:
		return state.awaited, nil
	case r.passive:
		return nil, state.awaited
	default:
		// The next attempt gets a new Job, whose image may have changed. By default, a Job's pods would be orphaned.
		err := r.kube.Delete(ctx, job, client.Preconditions{UID: &job.UID}, client.PropagationPolicy(metav1.DeletePropagationBackground))
		if apierrors.IsNotFound(err) || apierrors.IsConflict(err) { // Another command was faster.
			err = nil
		}
		return state.awaited, cmp.Or(state.failure, err)
	}
}

// probe is advance for a relay whose container runs.
func (r *relayPod) probe(ctx context.Context) (awaited, failure error) {
	switch _, err := r.connect(ctx, ""); {
	case errors.Is(err, relay.ErrTarget):
		return nil, nil
	case errors.Is(err, ErrForbidden):
		return nil, err
	default:
		return err, nil
	}
}

// relayState is what a relay's Job and pods show.
type relayState struct {
	// running is the name of the pod if the relay runs. Otherwise, awaited describes the state.
	running string
	awaited error
	// ended means that the Job must be replaced. failure is set if its successor would probably end in the same way.
	ended   bool
	failure error
}

// relayStateOf ignores the pods of other Jobs, such as a predecessor.
func relayStateOf(job *batchv1.Job, pods []corev1.Pod) relayState {
	i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return metav1.IsControlledBy(&p, job) && p.DeletionTimestamp == nil })
	if i < 0 {
		return relayState{
			awaited: errors.New("it has no pod, and its events show why"),
			ended:   job.Status.Failed+job.Status.Succeeded > 0,
		}
	}
	pod := &pods[i]
	state, detail := PodState(pod)
	s := relayState{awaited: fmt.Errorf("it is %s: %s", state, cmp.Or(detail, "no details"))}
	var container corev1.ContainerStatus // A service mesh can add others, which keep the pod running.
	name := job.Spec.Template.Spec.Containers[0].Name
	if i := slices.IndexFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.Name == name }); i >= 0 {
		container = pod.Status.ContainerStatuses[i]
	}
	exit := container.State.Terminated
	switch {
	case container.State.Running != nil:
		return relayState{running: pod.Name}
	case exit != nil && exit.ExitCode != 0:
		s.failure = fmt.Errorf("it has exited with code %d; try again", exit.ExitCode)
	case apiview.StartFailure(container) != "":
		s.failure = fmt.Errorf("%w; if the image is private, give the namespace's default ServiceAccount its imagePullSecrets", s.awaited)
	}
	s.ended = s.failure != nil || exit != nil || pod.Status.Phase == corev1.PodFailed
	return s
}
