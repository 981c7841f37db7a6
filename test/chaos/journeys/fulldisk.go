package journeys

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/test/loopvolume"
)

// spareBytes is the room on a small volume, of which the file system takes about 8 MiB.
const spareBytes = 40 << 20

// fullDisk lets a topic fill the volume of broker 1, or those of both brokers. After its retention is lowered, the site
// must recover by itself.
func (j *journey) fullDisk() {
	s, full := j.primary, pick(j.random, [][]int{{1}, {0, 1}})
	j.say("  the volumes of the brokers %v fill up", full)
	p := &partition{topic: &topic{name: j.unique(scratchPrefix)}}
	t := j.topicLike([]*partition{p}, p.name, nil) // Without a broker, only the operator can change the retention.
	t.Spec.DeletionPolicy = new(hwv1alpha1.DeletionDelete)
	t.Spec.Config = map[string]hwv1alpha1.ConfigValue{"segment.bytes": "1048576"}

	s.onSmallVolumes(full, func() {
		j.create(t)
		j.await("the Topic", func(context.Context) error {
			j.refresh(t)
			return allTrue(t, t.Status.Conditions, hwv1alpha1.TopicReady)
		})
		j.fill(p, s.volumeDir(s.claim(1)))
		j.patch(t, `{"spec":{"retention":{"size":"2Mi"}}}`)
		s.awaitReady()
		j.send(s.kafka, j.ballast(p))
		j.remove(t)
		j.write()
		j.check(s)
	})
}

// fill writes to a partition until a broker is offline, which happens when the volume in dir has less than 5% free.
func (j *journey) fill(p *partition, dir string) {
	// Unlike an idempotent producer, this one gives up when the partition has lost its leader.
	producer := j.primary.clientWith(append(j.primary.credentials(), kgo.DisableIdempotentWrite(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordDeliveryTimeout(2*time.Second))...)
	defer producer.Close()
	payload := bytes.Repeat([]byte{'.'}, 512<<10)
	j.await("a full volume", func(ctx context.Context) error {
		var err error
		for err == nil {
			space := value(vfs.SpaceOf(vfs.OS(), dir))
			err = expect(space.FreeBytes >= space.TotalBytes/20, "only %d bytes are free", space.FreeBytes)
			if err == nil {
				err = producer.ProduceSync(ctx, &kgo.Record{Topic: p.name, Value: payload}).FirstErr()
			}
		}
		return expect(j.primary.has(hwv1alpha1.ReplicaSetPartitionsInSync) != nil, "all partitions are in sync, although %w", err)
	})
}

// onSmallVolumes runs f while some brokers have their files on file systems with only spareBytes to spare.
func (s *site) onSmallVolumes(ids []int, f func()) {
	s.hibernate()
	var volumes []*loopvolume.Volume
	for _, id := range ids {
		dir := s.volumeDir(s.claim(id))
		v := &loopvolume.Volume{Dir: value(os.MkdirTemp(s.Dir, "image-")), At: dir}
		defer v.Remove(s.ctx) //nolint:errcheck // It has work only after a failure, and keeps the image for inspection.
		must(os.Rename(dir, dir+".large"))
		must(os.Mkdir(dir, 0o755))
		must(v.Create(s.ctx, (usedBytes(dir+".large")+spareBytes)>>20<<20)) // A loop device needs whole sectors.
		moveFiles(dir+".large", dir)
		volumes = append(volumes, v)
	}
	s.wake()
	s.awaitReady()
	f()
	s.hibernate()
	for _, v := range volumes {
		must(os.CopyFS(v.At+".large", os.DirFS(v.At)))
		must(v.Remove(s.ctx))
		must(os.RemoveAll(v.Dir))
		moveFiles(v.At+".large", v.At)
	}
	s.wake()
	s.awaitReady()
}

func usedBytes(dir string) (sum int64) {
	const blockBytes = 1024 // of a small ext4
	must(filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil {
			sum += value(entry.Info()).Size() + blockBytes
		}
		return err
	}))
	return sum
}

func moveFiles(from, to string) {
	must(os.CopyFS(to, os.DirFS(from)))
	must(os.RemoveAll(from))
}
