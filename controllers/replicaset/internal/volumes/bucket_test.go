package volumes

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestRetainedVolumesNeedTheirBucketAndAnIncompleteRestoresSource(t *testing.T) {
	bucket := func(prefix hwv1alpha1.BucketPrefix) hwv1alpha1.Bucket {
		return hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderS3, Bucket: "acme", Prefix: prefix}
	}
	spec := func(prefix, from hwv1alpha1.BucketPrefix) *hwv1alpha1.TieredStorageSpec {
		s := &hwv1alpha1.TieredStorageSpec{Bucket: bucket(prefix)}
		if from != "" {
			s.Restore = &hwv1alpha1.RestoreSpec{From: hwv1alpha1.RestoreSource{Prefix: from}}
		}
		return s
	}
	rs := fixture.Healthy().RS
	pvc := specs.Claim(rs, specs.Node{Role: hwv1alpha1.RoleData}, specs.ClusterID("a"), fixture.Directory(0), 1)
	identity, _ := specs.ClaimIdentity(rs, pvc)
	expect := func(spec *hwv1alpha1.TieredStorageSpec, want string) {
		t.Helper()
		rs.Spec.TieredStorage = spec
		_, err := chooseClusterID(rs, []observed.Claim{{PersistentVolumeClaim: pvc, Identity: identity}})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	expect(nil, "")
	expect(spec("b", ""), "")

	restore := &hwv1alpha1.RestoreStatus{From: bucket("old")}
	setLocations(pvc.Annotations, new(bucket("a")), restore)
	expect(nil, "bucket is S3:acme/a")
	expect(spec("b", "a"), "another ReplicaSet name")
	expect(spec("a", ""), "")

	restore.BackupTime = &metav1.Time{}
	setLocations(pvc.Annotations, nil, restore)
	setLocations(pvc.Annotations, nil, &hwv1alpha1.RestoreStatus{}) // A recreated ReplicaSet has not read the metadata yet.
	expect(spec("a", ""), "restore from S3:acme/old")
	expect(spec("a", "other"), "restore from S3:acme/old")
	expect(spec("a", "old"), "")

	restore.CompletedAt = &metav1.Time{}
	setLocations(pvc.Annotations, nil, restore)
	expect(spec("a", ""), "")
	expect(nil, "bucket is S3:acme/a")
}
