package plan

import (
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/jsonmergepatch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/internal/cli/forecast"
)

// applyOptions are the flags of kubectl apply that affect its result.
type applyOptions struct {
	serverSide, force bool
	fieldManager      string
}

// outcome is the result of applying one manifest.
type outcome struct {
	Object
	// after is the object as the API server would store it. It is nil if the manifest is skipped or rejected.
	after client.Object
	// before is the stored object. It is nil if there is none or it does not decode.
	before client.Object
}

// dryRun applies a manifest without storing it. An error means that the API server has not judged the manifest.
func (o applyOptions) dryRun(ctx context.Context, kube client.Client, manifest *unstructured.Unstructured) (outcome, error) {
	result := outcome{Object: Object{APIVersion: manifest.GetAPIVersion(), Kind: manifest.GetKind(), Namespace: manifest.GetNamespace(), Name: manifest.GetName()}}
	if !isOurs(manifest) {
		result.Result = Skipped
		return result, nil
	}
	// The patch needs the whole last-applied annotation, and the diff every stored value.
	before, after, err := o.send(salvage.Verbatim(ctx), client.WithFieldValidation(client.NewDryRunClient(kube), metav1.FieldValidationStrict), manifest)
	switch {
	case forecast.LacksPermission(err):
		return result, fmt.Errorf("%w; a dry run needs the same permissions as kubectl apply", err)
	case isRejection(err):
		result.Result, result.Message = Rejected, rejectionText(err)
		return result, nil
	case err != nil:
		return result, fmt.Errorf("dry run of %s %s: %w", result.Kind, result.Name, err)
	}
	typed, err := decode(kube.Scheme(), after)
	if err != nil {
		return result, fmt.Errorf("decode %s %s: %w; use the plugin version that matches the operator", result.Kind, result.Name, err)
	}
	if problem := salvage.Problem(typed); problem != nil {
		result.Result, result.Message = Rejected, problem.Error()
		return result, nil
	}
	result.after, result.Result = typed, Created
	if before != nil {
		result.setChanges(before.Object, after.Object)
		if stored, err := decode(kube.Scheme(), before); err == nil {
			result.before = stored
		}
	}
	return result, nil
}

func decode(scheme *runtime.Scheme, object *unstructured.Unstructured) (client.Object, error) {
	typed, err := scheme.New(object.GroupVersionKind())
	if err != nil {
		return nil, err
	}
	raw, err := object.MarshalJSON()
	if err != nil {
		return nil, err
	}
	return typed.(client.Object), salvage.Decode(raw, typed)
}

func isRejection(err error) bool {
	var status apierrors.APIStatus
	// An unknown field in a server-side apply yields a 500 without a reason.
	return meta.IsNoMatchError(err) || errors.As(err, &status) && status.Status().Reason == metav1.StatusReasonUnknown ||
		apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || apierrors.IsForbidden(err) || apierrors.IsConflict(err) ||
		apierrors.IsNotFound(err) || apierrors.IsRequestEntityTooLargeError(err)
}

// rejectionText omits the patched object, which the API server quotes in full if it has an unknown field.
func rejectionText(err error) string {
	const marker = "strict decoding error: "
	text := err.Error()
	if i := strings.LastIndex(text, marker); i >= 0 {
		return text[i+len(marker):]
	}
	return text
}

// send returns the stored object, which is nil if there is none, and the result of the apply.
func (o applyOptions) send(ctx context.Context, kube client.Client, manifest *unstructured.Unstructured) (before, after *unstructured.Unstructured, err error) {
	before, after = &unstructured.Unstructured{}, manifest.DeepCopy()
	before.SetGroupVersionKind(manifest.GroupVersionKind())
	if err := kube.Get(ctx, client.ObjectKeyFromObject(manifest), before); apierrors.IsNotFound(err) {
		before = nil
	} else if err != nil {
		return nil, nil, err
	}
	switch {
	case o.serverSide:
		return before, after, kube.Apply(ctx, client.ApplyConfigurationFromUnstructured(after), &client.ApplyOptions{FieldManager: o.fieldManager, Force: &o.force})
	case before == nil:
		return nil, after, kube.Create(ctx, after)
	}
	patch, err := threeWayPatch(before, manifest)
	if err != nil {
		return nil, nil, err
	}
	return before, after, kube.Patch(ctx, after, client.RawPatch(types.MergePatchType, patch))
}

// threeWayPatch returns the patch of a client-side apply. It removes the fields that the last apply had and the
// manifest does not, and keeps those that were set in other ways.
func threeWayPatch(stored, manifest *unstructured.Unstructured) ([]byte, error) {
	modified, annotations := manifest.DeepCopy(), manifest.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	// Without this annotation, the patch could remove all others.
	lastApplied := stored.GetAnnotations()[corev1.LastAppliedConfigAnnotation]
	annotations[corev1.LastAppliedConfigAnnotation] = lastApplied
	modified.SetAnnotations(annotations)
	wanted, wantedErr := modified.MarshalJSON()
	current, currentErr := stored.MarshalJSON()
	if err := errors.Join(wantedErr, currentErr); err != nil {
		return nil, err
	}
	return jsonmergepatch.CreateThreeWayJSONMergePatch([]byte(lastApplied), wanted, current)
}
