//go:build ignore

package replicaset

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// liveObjects is an API server with one ReplicaSet and one PVC.
type liveObjects struct {
	client.Client
	rs      *hwv1alpha1.ReplicaSet
	pvc     *corev1.PersistentVolumeClaim
	deleted bool
}

func (l *liveObjects) Get(_ context.Context, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
	if rs, ok := object.(*hwv1alpha1.ReplicaSet); ok {
		l.rs.DeepCopyInto(rs)
		return nil
	}
	return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
}

func (l *liveObjects) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	list.(*corev1.PersistentVolumeClaimList).Items = []corev1.PersistentVolumeClaim{*l.pvc}
	return nil
}

func (l *liveObjects) Patch(context.Context, client.Object, client.Patch, ...client.PatchOption) error {
	return nil
}

func (l *liveObjects) Delete(context.Context, client.Object, ...client.DeleteOption) error {
	l.deleted = true
	return nil
}

func TestVolumesAreDeletedOnlyByTheLiveSpec(t *testing.T) {
	retain, remove := hwv1alpha1.VolumesRetain, hwv1alpha1.VolumesDelete
	edits := []*hwv1alpha1.VolumeRetention{&remove, &retain, &remove, nil}
	version := func(i int) *hwv1alpha1.ReplicaSet {
		rs := healthy().rs
		rs.Generation, rs.Spec.Storage.Retention, rs.Finalizers = int64(i), edits[i], []string{volumesFinalizer}
		return rs
	}
	for live := range edits {
		for cached := range live + 1 {
			server := &liveObjects{rs: version(live), pvc: specs.Claim(version(0), specs.Node{}, specs.ClusterID("a"), directory(0), 0)}
			r := &Reconciler{Client: server, Live: server}
			if err := r.finalize(t.Context(), version(cached), &problems{}); err != nil && !errors.Is(err, errStale) {
				t.Fatal(err)
			}
			if want := cached == live && edits[live] == &remove; server.deleted != want {
				t.Errorf("live generation %d, cached %d: deleted %v, want %v", live, cached, server.deleted, want)
			}
		}
	}
}

func TestDeletedReplicaSetInTheCacheAdoptsNothing(t *testing.T) {
	cached, live := healthy(), healthy().rs
	live.UID = "successor"
	server := &liveObjects{rs: live, pvc: specs.Claim(live, specs.Node{}, specs.ClusterID("a"), directory(0), 0)}
	r := &Reconciler{Client: server, Live: server}
	if err := r.adoptClaims(t.Context(), &cached, server); !errors.Is(err, errStale) {
		t.Errorf("got %v, want errStale", err)
	}
}
