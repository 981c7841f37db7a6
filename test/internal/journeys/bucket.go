package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube/controllermanager"
)

func (e *env) createBucket() {
	size := corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	e.create(&corev1.PersistentVolumeClaim{ObjectMeta: e.named(e.namespace), Spec: corev1.PersistentVolumeClaimSpec{
		StorageClassName: new(controllermanager.SharedStorageClass),
		AccessModes:      []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany},
		Resources:        corev1.VolumeResourceRequirements{Requests: size},
	}})
}

// manifest is the part of docs/tiered-format.md that steps need to time and aim their faults.
type manifest struct {
	path    string
	End     int64
	Extents []struct{ Name string }
}

func (s *site) manifest(ctx context.Context, bucket string, p *partition) (m manifest, _ error) {
	id, _, err := s.locate(ctx, p)
	dir := filepath.Join(bucket, s.set.Name, "topics", base64.RawURLEncoding.EncodeToString(id[:]), fmt.Sprint(p.index))
	paths := value(filepath.Glob(filepath.Join(dir, "manifests", "0*")))
	if err := cmp.Or(err, expect(len(paths) > 0, "%s has no manifest", p)); err != nil {
		return m, err
	}
	m.path = slices.Max(paths)
	content, err := os.ReadFile(m.path)
	if err != nil {
		return m, err
	}
	_, body, _ := bytes.Cut(content, []byte("\n"))
	err = json.Unmarshal(body, &m)
	return m, err
}

// objects returns the paths of the extents.
func (m manifest) objects() (paths []string) {
	for _, extent := range m.Extents {
		paths = append(paths, filepath.Join(m.path, "../../data", extent.Name))
	}
	return paths
}

// awaitUploads returns the manifests once they have every committed record.
func (s *site) awaitUploads(partitions ...*partition) []manifest {
	bucket, manifests := s.volumeDir(s.namespace), make([]manifest, len(partitions))
	for i, p := range partitions {
		s.await("the upload of "+p.String(), func(ctx context.Context) (err error) {
			manifests[i], err = s.manifest(ctx, bucket, p)
			return cmp.Or(err, expect(manifests[i].End >= p.End(), "it ends at %d of %d", manifests[i].End, p.End()))
		})
	}
	return manifests
}

// backedUp is nil if the status claims that the bucket has everything up to a time.
func (s *site) backedUp(upTo time.Time) error {
	err := s.has(hwv1alpha1.ReplicaSetBackupCurrent)
	backup := s.set.Status.Backup
	return cmp.Or(err, expect(backup != nil && backup.RecoveryPoint.After(upTo), "the recovery point is %v", backup))
}

func (s *site) awaitBackup() {
	now := time.Now()
	s.await("the backup of "+s.set.Name, func(context.Context) error { return s.backedUp(now) })
}

// loseObjects deletes the manifest or the newest object of idle partitions, whose records the volumes still have. Once
// the leaders have noticed, neither eviction nor a restore may lose those records. A restore point that shares
// the object cannot be repaired, so a restore from it must name the missing range.
func (j *journey) loseObjects() {
	for _, p := range j.where(isTiered) {
		j.primary.configure(p, "local.retention.ms", "-2") // A promoted copy may have kept the value of evict.
	}
	j.write()
	j.primary.awaitBackup()
	j.remember()
	j.primary.restart() // A leader lists its objects a minute after its election, and then daily.
	for _, p := range j.partitions {
		m := j.primary.awaitUploads(p)[0]
		switch newest := m.objects()[len(m.Extents)-1]; {
		case j.random.IntN(2) == 0:
			must(os.RemoveAll(m.path))
		case filepath.Ext(newest) != ".page": // A page also lists evicted records.
			j.loseObject(p, newest)
		}
	}
	regardless(j.awaitRepair, func() {
		j.evict()
		j.check(j.primary)
	})
	if j.primary.keepsPoints {
		j.tryCopy(j.newestPoint(), pick(j.random, j.partitions).name)
	}
}

func (j *journey) awaitRepair() {
	bucket := j.volumeDir(j.namespace)
	j.await("the repair of the bucket", func(ctx context.Context) (all error) {
		for _, p := range j.partitions {
			m, err := j.primary.manifest(ctx, bucket, p)
			all = errors.Join(all, err)
			for _, path := range m.objects() {
				_, err := os.Stat(path)
				all = errors.Join(all, expect(err == nil, "%s lacks %s", p, filepath.Base(path)))
			}
		}
		return all
	})
}
