package forecast

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	jsonpatch "github.com/evanphx/json-patch/v5"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/apiview"
)

// apiServer is the reconcilers' client. It keeps their writes in memory, and reads an object that it does not have from
// the real API server.
type apiServer struct {
	// Client is the real API server. It turns every write into a dry run.
	client.Client
	*store
	rec *recorder
	// listed has the types of which the store has every object.
	listed map[reflect.Type]bool
	// existed has an entry for each object that was read from the real API server, which is false if it was not there.
	existed map[string]bool
	// onWrite receives each change. before is nil for a new object, and after for a deleted one.
	onWrite func(before, after client.Object)
}

func newAPIServer(live client.Client, rec *recorder, onWrite func(before, after client.Object)) *apiServer {
	return &apiServer{
		Client: client.NewDryRunClient(live), store: newStore(), rec: rec, onWrite: onWrite,
		listed: map[reflect.Type]bool{reflect.TypeFor[*eventsv1.Event](): true}, existed: map[string]bool{},
	}
}

func idOf(like client.Object, name string) string { return apiview.Kind(like) + "/" + name }

// load adds an object that need not be read again.
func (a *apiServer) load(object client.Object) {
	a.existed[idOf(object, object.GetName())] = true
	a.put(object)
}

// lookup returns the stored object, or nil if there is none.
func (a *apiServer) lookup(ctx context.Context, key client.ObjectKey, like client.Object) (client.Object, error) {
	kind := reflect.TypeOf(like)
	if _, read := a.existed[idOf(like, key.Name)]; !read && !a.listed[kind] {
		a.existed[idOf(like, key.Name)] = false
		object := reflect.New(kind.Elem()).Interface().(client.Object)
		switch err := a.Client.Get(ctx, key, object); {
		case err == nil:
			a.load(object)
		case apierrors.IsForbidden(err):
			a.rec.assume("the %s objects are as the operator expects: you may not read them", apiview.Kind(like))
		case !apierrors.IsNotFound(err):
			return nil, err
		}
	}
	return a.find(like, key), nil
}

func (a *apiServer) Get(ctx context.Context, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
	stored, err := a.lookup(ctx, key, object)
	if err != nil {
		return err
	}
	if stored == nil {
		return apierrors.NewNotFound(schema.GroupResource{Resource: apiview.Kind(object)}, key.Name)
	}
	reflect.ValueOf(object).Elem().Set(reflect.ValueOf(clone(stored)).Elem())
	return nil
}

func (a *apiServer) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	return a.list(list, (&client.ListOptions{}).ApplyOptions(options))
}

func (a *apiServer) Create(ctx context.Context, object client.Object, options ...client.CreateOption) error {
	dryRun := func() error { return a.admit(object, a.Client.Create(ctx, clone(object))) }
	if slices.Contains((&client.CreateOptions{}).ApplyOptions(options).DryRun, metav1.DryRunAll) {
		return dryRun()
	}
	switch existing, err := a.lookup(ctx, client.ObjectKeyFromObject(object), object); {
	case err != nil:
		return err
	case existing != nil:
		return apierrors.NewAlreadyExists(schema.GroupResource{Resource: apiview.Kind(object)}, object.GetName())
	}
	switch object.(type) {
	case *corev1.Pod, *corev1.PersistentVolumeClaim:
		// A quota would count the object that this one replaces. The operator has its own dry run for replacements.
		if !a.existed[idOf(object, object.GetName())] {
			if err := dryRun(); err != nil {
				return err
			}
		}
	}
	object.SetUID(types.UID(fmt.Sprint("planned-", a.rec.changes)))
	object.SetCreationTimestamp(metav1.Now())
	object.SetGeneration(1)
	a.write(nil, clone(object))
	return nil
}

// admit passes on the result of a dry run, unless the caller lacks a permission that the operator has.
func (a *apiServer) admit(object client.Object, err error) error {
	if LacksPermission(err) {
		a.rec.assume("the API server admits the operator's %ss: you may not send them as a dry run", apiview.Kind(object))
		return nil
	}
	return err
}

// LacksPermission reports whether a request failed authorization. Admission denies with the same status code.
func LacksPermission(err error) bool {
	return apierrors.IsForbidden(err) && (strings.Contains(err.Error(), `" cannot `) || strings.Contains(err.Error(), "cannot set blockOwnerDeletion"))
}

// Patch stores object, from which the reconcilers derive their patches.
func (a *apiServer) Patch(ctx context.Context, object client.Object, patch client.Patch, _ ...client.PatchOption) error {
	if patch.Type() == types.JSONPatchType { // Any other patch is derived from the changes that object already has.
		if err := applyJSONPatch(object, patch); err != nil {
			return err
		}
	}
	return a.Update(ctx, object)
}

func applyJSONPatch(object client.Object, patch client.Patch) error {
	data, dataErr := patch.Data(object)
	operations, decodeErr := jsonpatch.DecodePatch(data)
	original, encodeErr := json.Marshal(object)
	if err := errors.Join(dataErr, decodeErr, encodeErr); err != nil {
		return err
	}
	patched, err := operations.Apply(original)
	if err != nil {
		return err
	}
	return json.Unmarshal(patched, object)
}

func (a *apiServer) Update(ctx context.Context, object client.Object, _ ...client.UpdateOption) error {
	before := a.find(object, client.ObjectKeyFromObject(object))
	if before == nil {
		return apierrors.NewNotFound(schema.GroupResource{Resource: apiview.Kind(object)}, object.GetName())
	}
	if spec := field(object, "Spec"); spec.IsValid() && !equality.Semantic.DeepEqual(spec.Interface(), field(before, "Spec").Interface()) {
		if _, expands := object.(*corev1.PersistentVolumeClaim); expands {
			if err := a.admit(object, a.Client.Patch(ctx, clone(object), client.MergeFrom(before))); err != nil {
				return err
			}
		}
		object.SetGeneration(before.GetGeneration() + 1)
	}
	a.write(before, clone(object))
	return nil
}

func (a *apiServer) Delete(_ context.Context, object client.Object, _ ...client.DeleteOption) error {
	before := a.find(object, client.ObjectKeyFromObject(object))
	if before == nil {
		return apierrors.NewNotFound(schema.GroupResource{Resource: apiview.Kind(object)}, object.GetName())
	}
	a.write(before, nil)
	return nil
}

func (a *apiServer) write(before, after client.Object) {
	switch {
	case equality.Semantic.DeepEqual(before, after):
		return
	case after == nil:
		a.remove(before)
	default:
		a.put(after)
	}
	a.rec.changes++
	a.onWrite(before, after)
}

func (a *apiServer) Status() client.SubResourceWriter { return statusWriter{a.Client.Status(), a} }

type statusWriter struct {
	client.SubResourceWriter
	api *apiServer
}

func (w statusWriter) Patch(ctx context.Context, object client.Object, patch client.Patch, _ ...client.SubResourcePatchOption) error {
	return w.api.Patch(ctx, object, patch)
}

// Apply replaces the whole status, which has one field manager.
func (w statusWriter) Apply(_ context.Context, configuration runtime.ApplyConfiguration, _ ...client.SubResourceApplyOption) error {
	content, err := json.Marshal(configuration)
	if err != nil {
		return err
	}
	var header metav1.TypeMeta
	if err := json.Unmarshal(content, &header); err != nil {
		return err
	}
	decoded, err := w.api.Scheme().New(header.GroupVersionKind())
	if err != nil {
		return err
	}
	if err := json.Unmarshal(content, decoded); err != nil {
		return err
	}
	applied := decoded.(client.Object)
	before := w.api.find(applied, client.ObjectKeyFromObject(applied))
	if before == nil {
		return apierrors.NewNotFound(schema.GroupResource{Resource: header.Kind}, applied.GetName())
	}
	after := clone(before)
	field(after, "Status").Set(field(applied, "Status"))
	w.api.write(before, after)
	return nil
}
