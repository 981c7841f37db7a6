package journeys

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
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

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

func (s *site) backupDir() string { return filepath.Join(s.volumeDir(s.namespace), string(s.prefix())) }

func (s *site) manifest(ctx context.Context, p *partition) (m manifest, _ error) {
	id, _, err := s.locate(ctx, p)
	dir := filepath.Join(s.backupDir(), "topics", base64.RawURLEncoding.EncodeToString(id[:]), fmt.Sprint(p.index))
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
func (s *site) awaitUploads(partitions ...*partition) (manifests []manifest) {
	for _, p := range partitions {
		manifests = append(manifests, s.awaitUpload(p, p.End()))
	}
	return manifests
}

func (s *site) awaitUpload(p *partition, end int64) (m manifest) {
	s.await("the upload of "+p.String(), func(ctx context.Context) (err error) {
		m, err = s.manifest(ctx, p)
		return cmp.Or(err, expect(m.End >= end, "it ends at %d of %d", m.End, end))
	})
	return m
}

// awaitBackup waits until the bucket has the metadata, the group offsets and the records of some partitions.
// status.backup.recoveryPoint is of no use for that, because it advances only every 30 s. A requested point depends on
// the same recovery point.
func (s *site) awaitBackup(partitions []*partition) {
	if s.keep > 0 {
		s.awaitPoint(s.requestPoint())
		return
	}
	now := time.Now()
	s.awaitUploads(partitions...)
	s.awaitOffsetUploads()
	s.await("the backup of the metadata", func(context.Context) error {
		paths := value(filepath.Glob(filepath.Join(s.backupDir(), "metadata", "snapshots", "0*-*")))
		if len(paths) == 0 {
			return errors.New("there is none")
		}
		_, millis, _ := strings.Cut(filepath.Base(slices.Max(paths)), "-")
		at := time.UnixMilli(value(strconv.ParseInt(millis, 10, 64)))
		return expect(at.After(now), "the newest is of %v", at)
	})
}

func (s *site) awaitOffsetUploads() {
	offsets := &topic{name: offsetsTopic}
	var ends kadm.ListedOffsets
	s.await("the ends of "+offsets.name, func(ctx context.Context) (err error) {
		ends, err = s.admin.ListEndOffsets(ctx, offsets.name)
		return cmp.Or(err, ends.Error(), expect(len(ends[offsets.name]) > 0, "it has no partitions"))
	})
	for index, end := range ends[offsets.name] {
		if end.Offset > 0 {
			s.awaitUpload(&partition{topic: offsets, index: index}, end.Offset)
		}
	}
}

// loseObjects deletes the manifest or the newest object of idle partitions, whose records the volumes still have. Once
// the leaders have noticed, neither eviction nor a restore may lose those records. A restore point that shares
// the object cannot be repaired, so a restore from it must name the missing range.
func (j *journey) loseObjects() {
	for _, p := range j.where(isTiered) {
		j.primary.configure(p, "local.retention.ms", "-2") // A promoted copy may have kept the value of evict.
	}
	j.shortenKeep() // Without restore points, a leader lists its objects only daily.
	j.write()
	j.remember()
	j.primary.lostObjects = true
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
	j.tryCopy(j.newestPoint(), pick(j.random, j.partitions).name)
}

func (j *journey) awaitRepair() {
	j.await("the repair of the bucket", func(ctx context.Context) (all error) {
		for _, p := range j.partitions {
			m, err := j.primary.manifest(ctx, p)
			all = errors.Join(all, err)
			for _, path := range m.objects() {
				_, err := os.Stat(path)
				all = errors.Join(all, expect(err == nil, "%s lacks %s", p, filepath.Base(path)))
			}
		}
		return all
	})
}
