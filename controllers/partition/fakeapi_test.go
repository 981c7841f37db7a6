package partition

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// fakeAPI stores every revision of a namespace's Partitions, so that a test controls how stale the cache is.
type fakeAPI struct {
	revisions [][]hwv1alpha1.Partition
	cached    int // index into revisions
	set       *resolved.ReplicaSet
	events    []*eventsv1.Event
	// beforeRequest runs before each request that bypasses the cache; an error fails the request.
	beforeRequest func() error
	// onFinalized receives the last version of a Partition whose finalizer was removed.
	onFinalized func(*hwv1alpha1.Partition)
}

func (a *fakeAPI) latest() []hwv1alpha1.Partition { return a.revisions[len(a.revisions)-1] }

func indexOf(all []hwv1alpha1.Partition, name string) int {
	return slices.IndexFunc(all, func(p hwv1alpha1.Partition) bool { return p.Name == name })
}

func (a *fakeAPI) add(p hwv1alpha1.Partition) {
	p.ResourceVersion, p.Generation, p.Status = strconv.Itoa(len(a.revisions)), 1, hwv1alpha1.PartitionStatus{}
	a.revisions = append(a.revisions, append(slices.Clone(a.latest()), p))
}

// edit changes a Partition, if it exists.
func (a *fakeAPI) edit(name string, change func(*hwv1alpha1.Partition)) {
	all := slices.Clone(a.latest())
	i := indexOf(all, name)
	if i < 0 {
		return
	}
	p, hadFinalizer := all[i].DeepCopy(), len(all[i].Finalizers) > 0
	change(p)
	p.ResourceVersion = strconv.Itoa(len(a.revisions))
	all[i] = *p
	if p.DeletionTimestamp != nil && len(p.Finalizers) == 0 {
		all = slices.Delete(all, i, i+1)
		if hadFinalizer {
			a.onFinalized(p)
		}
	}
	a.revisions = append(a.revisions, all)
}

// write is edit with a resourceVersion precondition, unless version is empty.
func (a *fakeAPI) write(name, version string, change func(*hwv1alpha1.Partition)) error {
	if err := a.beforeRequest(); err != nil {
		return err
	}
	switch i := indexOf(a.latest(), name); {
	case i < 0:
		return apierrors.NewNotFound(schema.GroupResource{}, name)
	case version != "" && version != a.latest()[i].ResourceVersion:
		return apierrors.NewConflict(schema.GroupResource{}, name, errors.New("stale resourceVersion"))
	}
	a.edit(name, change)
	return nil
}

// fakeClient implements the calls that the Reconciler makes.
type fakeClient struct {
	client.Client
	api  *fakeAPI
	live bool
}

func (c fakeClient) read() ([]hwv1alpha1.Partition, error) {
	if !c.live {
		return c.api.revisions[c.api.cached], nil
	}
	err := c.api.beforeRequest()
	return c.api.latest(), err
}

func (c fakeClient) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	if set, ok := into.(*hwv1alpha1.ReplicaSet); ok && c.api.set != nil {
		*set = hwv1alpha1.ReplicaSet(*c.api.set.DeepCopy())
		return nil
	}
	if _, ok := into.(*corev1.PersistentVolumeClaim); ok {
		return nil // Every broker has its volume.
	}
	all, err := c.read()
	if err != nil {
		return err
	}
	i := indexOf(all, key.Name)
	if i < 0 {
		return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
	}
	all[i].DeepCopyInto(into.(*hwv1alpha1.Partition))
	return nil
}

func (c fakeClient) List(_ context.Context, into client.ObjectList, _ ...client.ListOption) error {
	all, err := c.read()
	into.(*hwv1alpha1.PartitionList).Items = slices.Clone(all)
	return err
}

func (c fakeClient) Create(_ context.Context, event client.Object, _ ...client.CreateOption) error {
	c.api.events = append(c.api.events, event.(*eventsv1.Event))
	return nil
}

func (c fakeClient) Patch(_ context.Context, object client.Object, patch client.Patch, _ ...client.PatchOption) error {
	var sent hwv1alpha1.Partition
	data, err := patch.Data(object)
	if err := errors.Join(err, json.Unmarshal(data, &sent)); err != nil {
		return err
	}
	return c.api.write(object.GetName(), sent.ResourceVersion, func(p *hwv1alpha1.Partition) {
		p.Finalizers, p.Annotations = object.GetFinalizers(), object.GetAnnotations()
	})
}

func (c fakeClient) Status() client.SubResourceWriter { return fakeStatusWriter{api: c.api} }

type fakeStatusWriter struct {
	client.SubResourceWriter
	api *fakeAPI
}

func (w fakeStatusWriter) Apply(_ context.Context, applied runtime.ApplyConfiguration, _ ...client.SubResourceApplyOption) error {
	var sent hwv1alpha1.Partition
	data, err := json.Marshal(applied)
	if err := errors.Join(err, json.Unmarshal(data, &sent)); err != nil {
		return err
	}
	return w.api.write(sent.Name, sent.ResourceVersion, func(p *hwv1alpha1.Partition) { p.Status = sent.Status })
}
