package manifests

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/setup"
	"github.com/highwater-io/highwater/internal/cli/operate"
	"github.com/highwater-io/highwater/internal/cli/session"
)

const (
	// The operator is done when it has changed nothing for quietPeriod, which exceeds the delay before a conflict stalls an object.
	quietPeriod = 20 * time.Second
	settleLimit = 15 * time.Minute

	// serverURL reaches the current world's API server through http.DefaultTransport, without a socket.
	serverURL = "memory://kubernetes"
)

var (
	scheme        = must(setup.Scheme())
	currentServer memoryTransport
)

type memoryTransport struct{ atomic.Pointer[apiServer] }

func (m *memoryTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return m.Load().RoundTrip(r)
}

func init() { http.DefaultTransport.(*http.Transport).RegisterProtocol("memory", &currentServer) }

// world is a Kubernetes cluster with the operator. It lives in a synctest bubble, and only one exists at a time.
type world struct {
	t      *testing.T
	ctx    context.Context
	server *apiServer
	api    client.Client
	nodes  *nodes
	// stopOperator is idempotent.
	stopOperator func()
	// applied has the last applied spec of each object.
	applied map[objectKey]object
	// passwords has every password that was seen in each User's Secret, and serverKeys caches their slow derivation.
	passwords  map[string]map[string]bool
	serverKeys map[string][]byte
	// problem is the first malfunction of the operator.
	problem atomic.Pointer[string]
}

func restConfig() *rest.Config {
	return &rest.Config{Host: serverURL, QPS: -1, ContentConfig: rest.ContentConfig{ContentType: "application/json"}}
}

// inWorld calls run in a new world, which has no Highwater objects yet.
func inWorld(t *testing.T, run func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{
			t: t, ctx: t.Context(), server: newAPIServer(), applied: map[objectKey]object{},
			passwords: map[string]map[string]bool{}, serverKeys: map[string][]byte{},
		}
		currentServer.Store(w.server)
		w.api = must(client.New(restConfig(), client.Options{Scheme: scheme}))
		w.nodes = newNodes(w.ctx, w.api)
		check(w.api.Create(w.ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}))
		check(w.api.Create(w.ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: sourceSecret, Labels: map[string]string{"replication.highwater.dev/password-source": "true"},
		}}))
		w.changeSourcePassword()
		w.startOperator()
		defer func() {
			w.stopOperator()
			synctest.Sleep(time.Minute) // The bubble must outlive the goroutines that wait for a timer.
		}()
		run(w)
	})
}

func (w *world) report(problem string) { w.problem.CompareAndSwap(nil, &problem) }

func (w *world) startOperator() {
	log := funcr.New(func(_, line string) {
		if *trace {
			w.t.Log(line)
		}
		if strings.Contains(line, "Observed a panic") {
			w.report("the operator has panicked: " + line)
		}
	}, funcr.Options{})
	mgr := must(ctrl.NewManager(restConfig(), ctrl.Options{
		Scheme: scheme, Cache: setup.CacheOptions(nil), Logger: log, Metrics: metricsserver.Options{BindAddress: "0"},
		Controller: config.Controller{SkipNameValidation: new(true)},
	}))
	ctx, cancel := context.WithCancel(context.Background())
	w.nodes.reportAgain()
	check(setup.Controllers(ctx, mgr, w.nodes.open, setup.Options{NodeImage: "example.com/highwater:test"}))
	// The work queues read these caches under a mutex. Waiting there for an informer would stop the bubble's clock.
	for _, kind := range kinds[hwv1alpha1.GroupVersion.String()] {
		must(mgr.GetCache().GetInformerForKind(ctx, hwv1alpha1.GroupVersion.WithKind(kind)))
	}
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	w.stopOperator = sync.OnceFunc(func() {
		cancel()
		check(<-ended)
	})
}

func (w *world) restartOperator() {
	w.stopOperator()
	w.startOperator()
}

// settle runs the garbage collector and the nodes until the operator is done.
func (w *world) settle() {
	version := func() [2]int {
		offset, _ := w.nodes.Image().Position()
		return [2]int{w.server.version(), int(offset)}
	}
	var seen [2]int
	for start, changed := time.Now(), time.Now(); time.Since(changed) < quietPeriod; synctest.Sleep(time.Second) {
		if time.Since(start) > settleLimit {
			w.report("the operator still writes after " + settleLimit.String())
			return
		}
		if now := version(); now != seen {
			seen, changed = now, time.Now()
			w.server.collectGarbage()
			w.nodes.run()
		}
	}
}

func objectOf(m manifest) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: object{
		"apiVersion": hwv1alpha1.GroupVersion.String(), "kind": m.kind, "metadata": object{"namespace": namespace, "name": m.objectName()},
	}}
}

// apply does what kubectl apply does: it sets the manifest's fields, removes those that only the last one had, and keeps the rest.
func (w *world) apply(m manifest) {
	o, spec, key := objectOf(m), m.spec(), objectKey{m.kind, m.objectName()}
	patch := must(json.Marshal(object{"spec": merged(removals(w.applied[key], spec), spec)}))
	err := w.api.Patch(w.ctx, o, client.RawPatch(types.MergePatchType, patch))
	if apierrors.IsNotFound(err) {
		o.Object["spec"] = spec
		err = w.api.Create(w.ctx, o)
	}
	check(err)
	w.applied[key] = spec
}

// delete deletes the objects in order, and waits until they are gone.
func (w *world) delete(manifests ...manifest) {
	for _, m := range manifests {
		check(client.IgnoreNotFound(w.api.Delete(w.ctx, objectOf(m))))
	}
	for _, m := range manifests {
		o := objectOf(m)
		for start := time.Now(); w.api.Get(w.ctx, client.ObjectKeyFromObject(o), o) == nil; w.settle() {
			if time.Since(start) > settleLimit {
				w.report(m.String() + " still has a finalizer after " + settleLimit.String())
				return
			}
		}
	}
	w.settle()
}

// get reads an object of the namespace, and reports whether it exists.
func (w *world) get(name string, into client.Object) bool {
	err := w.api.Get(w.ctx, client.ObjectKey{Namespace: namespace, Name: name}, into)
	check(client.IgnoreNotFound(err))
	return err == nil
}

// changeSourcePassword writes a new password to the Secret that the User "own" references.
func (w *world) changeSourcePassword() {
	var secret corev1.Secret
	w.get(sourceSecret, &secret)
	secret.Data = map[string][]byte{"password": []byte("password-of-version-" + secret.ResourceVersion)}
	check(w.api.Update(w.ctx, &secret))
}

// rotate runs kubectl highwater rotate. The command may reject the request, as when no rotation is in progress.
func (w *world) rotate(args ...string) {
	cmd := operate.RotateCommand(session.New("kubectl highwater", genericiooptions.IOStreams{Out: io.Discard, ErrOut: io.Discard}))
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(append(args, "--kubeconfig", os.DevNull, "--server", serverURL, "--namespace", namespace))
	if err := cmd.ExecuteContext(w.ctx); err != nil && *trace {
		w.t.Log("rotate", args, err)
	}
	w.settle()
}
