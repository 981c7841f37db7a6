package setup

import (
	"context"
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// leanStatuses makes a server-side apply of a status cheaper on both sides, for report.Statuses. The response has only
// the object's metadata, and the API server does not parse the request a second time to look for duplicate fields.
type leanStatuses struct{ client.SubResourceWriter }

func (l leanStatuses) Status() client.SubResourceWriter { return l }

// Apply updates only the resourceVersion of the configuration.
func (l leanStatuses) Apply(ctx context.Context, configuration runtime.ApplyConfiguration, options ...client.SubResourceApplyOption) error {
	object, ok := configuration.(client.Object)
	if !ok {
		return l.SubResourceWriter.Apply(ctx, configuration, options...)
	}
	body, err := json.Marshal(configuration)
	if err != nil {
		return err
	}
	response := &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: object.GetNamespace(), Name: object.GetName()}}
	response.SetGroupVersionKind(object.GetObjectKind().GroupVersionKind())
	given := (&client.SubResourceApplyOptions{}).ApplyOpts(options)
	err = l.Patch(ctx, response, client.RawPatch(types.ApplyPatchType, body), &client.SubResourcePatchOptions{PatchOptions: client.PatchOptions{
		DryRun: given.DryRun, Force: given.Force, FieldManager: given.FieldManager, FieldValidation: metav1.FieldValidationIgnore,
	}})
	if err == nil {
		object.SetResourceVersion(response.ResourceVersion)
	}
	return err
}
