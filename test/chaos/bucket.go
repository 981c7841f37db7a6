package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/test/devcluster"
)

// bucket is the directory of the ReplicaSet's object store. It is safe for concurrent use.
type bucket struct {
	dir, prefix string

	mu      sync.Mutex
	outages int // in progress; they can overlap
}

// openBucket returns nil unless the ReplicaSet has a directory as its bucket.
func (c *chaos) openBucket(ctx context.Context) (*bucket, error) {
	rs, err := c.ReplicaSet(ctx, devcluster.SampleReplicaSet)
	if err != nil || rs.Spec.TieredStorage == nil || rs.Spec.TieredStorage.Provider != hwv1alpha1.ProviderDirectory {
		return nil, err
	}
	spec := rs.Spec.TieredStorage.Bucket
	dir, err := c.VolumeDir(ctx, client.ObjectKey{Namespace: rs.Namespace, Name: string(spec.Bucket)})
	if err != nil {
		return nil, err
	}
	return &bucket{dir: dir, prefix: string(spec.Prefix)}, nil
}

func (b *bucket) aside() string { return b.dir + ".down" }

// during makes every request to the store fail while f runs.
func (b *bucket) during(f func() error) error {
	err := b.beginOutage()
	if err == nil {
		err = f()
	}
	return errors.Join(err, b.endOutage())
}

// beginOutage leaves a file in the directory's place, because the kubelet starts no container whose volume is missing, and
// brokers must also restart during an outage.
func (b *bucket) beginOutage() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.outages++; b.outages > 1 {
		return nil
	}
	return errors.Join(os.Rename(b.dir, b.aside()), os.WriteFile(b.dir, nil, 0o644))
}

func (b *bucket) endOutage() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.outages--; b.outages > 0 {
		return nil
	}
	return errors.Join(os.Remove(b.dir), os.Rename(b.aside(), b.dir))
}

// use measures the bucket, also during an outage. bucketSize counts allocated blocks, so that leaked manifests and directories
// weigh too.
func (b *bucket) use(compacted []ident.UUID) map[gauge]float64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	root := b.dir
	if b.outages > 0 {
		root = b.aside()
	}
	values, backups := map[gauge]float64{}, map[string]float64{}
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		var file fs.FileInfo
		if err == nil {
			file, err = entry.Info()
		}
		switch dir := filepath.Dir(path); {
		case err != nil: // It was deleted during the walk.
		case slices.ContainsFunc(compacted, func(id ident.UUID) bool { return strings.Contains(dir, layout.TopicDir(id)) }):
			backups[dir] += float64(file.Size())
			values[compactedBackup] = max(values[compactedBackup], backups[dir])
		default:
			values[bucketSize] += allocatedBytes(file)
		}
		return nil
	})
	return values
}

// topicIDs lists the topics that have objects, ignoring the empty directories that a killed broker can leave. It fails during
// an outage, and if a directory is deleted during the walk.
func (b *bucket) topicIDs() (ids []string, _ error) {
	topics := os.DirFS(filepath.Join(b.dir, b.prefix, layout.TopicsDir))
	err := fs.WalkDir(topics, ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			id, _, _ := strings.Cut(path, "/")
			ids = append(ids, id)
		}
		return err
	})
	return slices.Compact(ids), err
}

// storeOutage continues after its time until a broker reports failing uploads, which shows that it had an effect.
func (p *player) storeOutage() error {
	return p.bucket.during(func() error {
		if err := p.hold(); err != nil {
			return err
		}
		return p.Eventually(p.ctx, reportWithin, func(ctx context.Context) error {
			for _, pod := range p.dataPods {
				var report nodeapi.TieringReport
				if p.getJSON(ctx, pod, nodeapi.TieringPath, &report) == nil && slices.ContainsFunc(report.Partitions, storeUnreachable) {
					p.note("%s reports failing uploads", pod)
					return nil
				}
			}
			return fmt.Errorf("no broker reports %s for a partition", nodeapi.StoreUnreachable)
		})
	})
}

func storeUnreachable(p nodeapi.TieredPartition) bool {
	return p.Behind != nil && p.Behind.Reason == nodeapi.StoreUnreachable
}
