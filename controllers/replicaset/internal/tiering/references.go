package tiering

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/specs"
)

// referenceInterval is how often the referenced objects are read. The operator caches only its own.
const referenceInterval = 10 * time.Second

// Missing has the Secrets and PVCs that the pods need for the bucket and for the source of a restore, and that do not exist.
type Missing struct{ bucket, source finding }

// Claim describes a missing PVC, without which a pod cannot start. It returns "" if there is none.
func (m Missing) Claim() string {
	for _, f := range []finding{m.bucket, m.source} {
		if f.reason == hwv1alpha1.ReasonStoreUnreachable {
			return f.message
		}
	}
	return ""
}

// Memory is what FindMissing and Record keep between reconciliations of one spec. The zero value is ready for use.
type Memory struct {
	missing Missing
	at      time.Time

	rejection rejection
	orphansAt time.Time
}

// FindMissing sends no request for a ReplicaSet without a bucket.
func FindMissing(ctx context.Context, api *kube.API, memory *Memory) (m Missing, err error) {
	if api.Now.Sub(memory.at) < referenceInterval {
		return memory.missing, nil
	}
	if m.bucket, err = findMissing(ctx, api, specs.Bucket(api.Owner), "spec.tieredStorage"); err != nil {
		return m, err
	}
	if m.source, err = findMissing(ctx, api, specs.RestoreSource(api.Owner), "spec.tieredStorage.restore.from"); err != nil {
		return m, err
	}
	memory.missing, memory.at = m, api.Now
	return m, nil
}

func findMissing(ctx context.Context, api *kube.API, b *hwv1alpha1.Bucket, field string) (finding, error) {
	var object client.Object
	var missing finding
	switch {
	case b != nil && b.Provider == hwv1alpha1.ProviderDirectory:
		object = &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: string(b.Bucket)}}
		missing = failed(hwv1alpha1.ReasonStoreUnreachable, "PVC %s does not exist: create it, or correct %s.bucket", b.Bucket, field)
	case b != nil && b.CredentialsSecretRef != nil:
		object = &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: string(b.CredentialsSecretRef.Name)}}
		missing = failed(hwv1alpha1.ReasonCredentialsUnavailable, "Secret %s does not exist: create it, or correct %s.credentialsSecretRef", object.GetName(), field)
	default:
		return finding{}, nil
	}
	object.SetNamespace(api.Owner.Namespace)
	err := api.Live.Get(ctx, client.ObjectKeyFromObject(object), object)
	if apierrors.IsNotFound(err) {
		return missing, nil
	}
	return finding{}, kube.Describe(err, "read", object)
}
