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
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/relay"
)

// relayPoll is the pause between the checks of a relay that is starting.
const relayPoll = 200 * time.Millisecond

// relayPod reaches an internal listener from outside the Kubernetes cluster, through a pod in the tenant's namespace. All
// of the tenant's commands share that pod, which ends when it is idle. It is safe for concurrent use.
type relayPod struct {
	kube client.Client
	// wanted is created unless a pod has its name.
	wanted *corev1.Pod
	// forward opens a connection to the pod.
	forward func(context.Context) (net.Conn, error)
	notices io.Writer
	// passive keeps it from creating a pod, which shell completion must not do.
	passive bool

	starting sync.Mutex
}

// dial replaces a relay that has ended while the command ran.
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
	conn, err := r.forward(ctx)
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
	return fmt.Errorf("the brokers' names resolve only inside Kubernetes, and relay pod %s/%s is unavailable: %w\n"+
		"It needs the RBAC verbs get, create and delete on pods, and get and create on pods/portforward. "+
		"Or run the command in a pod, or set the User's spec.secret.listener to an external listener", r.wanted.Namespace, r.wanted.Name, err)
}

// advance takes one step towards a relay that responds, and returns what remains to wait for.
func (r *relayPod) advance(ctx context.Context) (awaited, failure error) {
	pod := &corev1.Pod{}
	switch err := r.kube.Get(ctx, client.ObjectKeyFromObject(r.wanted), pod); {
	case apierrors.IsNotFound(err) && !r.passive:
		fmt.Fprintf(r.notices, "Starting pod %s to reach the brokers. It ends when it has been idle for 15 minutes.\n", r.wanted.Name)
		return errors.New("it is starting"), client.IgnoreAlreadyExists(r.kube.Create(ctx, r.wanted.DeepCopy()))
	case err != nil:
		return nil, err
	case pod.Labels[specs.LabelRelay] == "":
		return nil, errors.New("another pod has its name")
	}
	state, detail := PodState(pod)
	awaited = fmt.Errorf("it is %s: %s", state, cmp.Or(detail, "no details"))
	var container corev1.ContainerStatus // A service mesh can add others, which keep the pod running.
	if i := slices.IndexFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.Name == r.wanted.Spec.Containers[0].Name }); i >= 0 {
		container = pod.Status.ContainerStatuses[i]
	}
	exit := container.State.Terminated
	switch {
	case state == PodTerminating:
		return awaited, nil
	case container.State.Running != nil:
		_, err := r.connect(ctx, "")
		if errors.Is(err, relay.ErrTarget) {
			return nil, nil
		} else if errors.Is(err, ErrForbidden) {
			return nil, err
		}
		return err, nil
	case exit != nil && exit.ExitCode != 0:
		failure = fmt.Errorf("it has exited with code %d; try again", exit.ExitCode)
	case apiview.StartFailure(container) != "":
		failure = awaited
	case exit == nil && pod.Status.Phase != corev1.PodFailed:
		return awaited, nil
	}
	if r.passive {
		return nil, awaited
	}
	// The next attempt gets a new pod, whose image may have changed.
	err := r.kube.Delete(ctx, pod, client.Preconditions{UID: &pod.UID})
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) { // Another command was faster.
		err = nil
	}
	return awaited, cmp.Or(failure, err)
}
