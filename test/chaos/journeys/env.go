package journeys

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/devcluster"
)

// failure is the panic that ends one journey, as t.Fatal ends one test.
type failure struct{ error }

func must(err error) {
	if err != nil {
		panic(failure{err})
	}
}

func value[T any](v T, err error) T {
	must(err)
	return v
}

// attempt returns the failure that ends f, if any.
func attempt(f func()) (err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case failure:
			err = r.error
		default:
			panic(r)
		}
	}()
	f()
	return nil
}

// regardless runs then even if first fails, so that the report also shows what that failure costs.
func regardless(first, then func()) {
	err := attempt(first)
	must(errors.Join(err, attempt(then)))
}

func expect(holds bool, format string, args ...any) error {
	if holds {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// env is a journey's namespace in the local cluster.
type env struct {
	*devcluster.Proof
	ctx       context.Context
	namespace string
	patience  time.Duration
	newBin    string // the binaries of the step upgrade
	earlier   bool   // the journey begins on a release up to 0.4.0
	// relayedTotal is shared by all journeys, and counts the bytes that were shown to go through the bucket.
	relayedTotal *atomic.Int64
}

func (e *env) say(format string, args ...any) { e.Say(e.namespace+": "+format, args...) }

// slowWait is the shortest wait that the output lists.
const slowWait = 2 * time.Second

// await retries check until it returns nil, and reports a long wait every 45 s.
func (e *env) await(what string, check func(context.Context) error) {
	began, reported := time.Now(), time.Now()
	poll := wait.Poll{Within: e.patience, Every: 200 * time.Millisecond, Exited: e.Done()}
	err := poll.Until(e.ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, wait.Scaled(40*time.Second))
		defer cancel()
		err := check(ctx)
		if err != nil && time.Since(reported) > 45*time.Second {
			reported = time.Now()
			e.say("  waiting for %s: %.400v", what, err)
		}
		return err
	})
	must(expect(err == nil, "waiting for %s: %w", what, err))
	if waited := time.Since(began); waited > slowWait {
		e.say("  waited %.1f s for %s", waited.Seconds(), what)
	}
}

func (e *env) named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: e.namespace, Name: name}
}

func (e *env) create(o client.Object) { must(e.Client.Create(e.ctx, o)) }

func (e *env) refresh(o client.Object) {
	e.await(o.GetName(), func(ctx context.Context) error { return e.Client.Get(ctx, client.ObjectKeyFromObject(o), o) })
}

func (e *env) patch(o client.Object, format string, args ...any) {
	must(e.Client.Patch(e.ctx, o, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, format, args...))))
}

// remove deletes an object, and waits until it is gone or replaced.
func (e *env) remove(o client.Object) {
	e.refresh(o)
	uid := o.GetUID()
	must(e.Client.Delete(e.ctx, o))
	e.await("the deletion of "+o.GetName(), func(ctx context.Context) error {
		err := e.Client.Get(ctx, client.ObjectKeyFromObject(o), o)
		return expect(apierrors.IsNotFound(err) || o.GetUID() != uid, "it has the finalizers %v", o.GetFinalizers())
	})
}

func (e *env) volumeDir(claim string) string {
	return value(e.VolumeDir(e.ctx, client.ObjectKey{Namespace: e.namespace, Name: claim}))
}

// allTrue checks conditions of an object's current generation.
func allTrue(o client.Object, conditions []metav1.Condition, kinds ...string) error {
	for _, kind := range kinds {
		switch c := meta.FindStatusCondition(conditions, kind); {
		case c == nil || c.ObservedGeneration < o.GetGeneration():
			return fmt.Errorf("%s has no current condition %s", o.GetName(), kind)
		case c.Status != metav1.ConditionTrue:
			return fmt.Errorf("%s has %s", o.GetName(), describe(*c))
		}
	}
	return nil
}

func describe(c metav1.Condition) string {
	return fmt.Sprintf("%s=%s %s: %s", c.Type, c.Status, c.Reason, c.Message)
}
