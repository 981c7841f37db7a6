package features

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube/controllermanager"
)

const (
	recordBytes = 10_000
	bucketClaim = `---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: bucket}
spec: {storageClassName: ` + controllermanager.SharedStorageClass + `, accessModes: [ReadWriteMany], resources: {requests: {storage: 10Gi}}}
`
)

var (
	createPoint  = feature{"`backup create`", "writing and syncing the records as files"}
	verifyPoint  = feature{"`backup verify`", "reading those files"}
	restoreTopic = feature{"Topic from a restore point until `Restored`", "a new Topic, and producing the records"}
	undoDeletion = feature{"Undone deletion until `Restored`", "a new Topic"}
)

// backup has a topic of one size, in a cluster whose backup has the default interval.
type backup struct {
	*cluster
	size
	admin *kgo.Client
	topic string
}

func (r *run) backups(ctx context.Context) error {
	return r.withCluster(ctx, func(c *cluster) error {
		if err := c.apply(ctx, bucketClaim); err != nil {
			return err
		}
		admin, err := c.start(ctx, "tieredStorage: {provider: Directory, bucket: bucket, prefix: logs, backup: {}}")
		if err != nil {
			return err
		}
		defer admin.Close()
		if err := c.kubectl(ctx, "wait", "hwrs", replicaSet, "--for=condition=BucketAvailable", "--timeout=2m")(); err != nil {
			return err
		}
		for i, s := range r.sizes {
			if err := r.timeBackup(ctx, &backup{c, s, admin, fmt.Sprint("orders", i)}); err != nil {
				return err
			}
		}
		return nil
	})
}

func (r *run) timeBackup(ctx context.Context, b *backup) error {
	const deletable = "deletionPolicy: Delete"
	input := fmt.Sprintf("%d MB in %d partitions", b.megabytes, b.partitions)
	creation, err := b.timeApply(ctx, ready(hwv1alpha1.KindTopic, b.topic, 1), topicManifest(b.topic, b.partitions, deletable))
	if err != nil {
		return err
	}
	records := b.records()
	production, err := timed(func() error { return b.admin.ProduceSync(ctx, records...).FirstErr() })
	if err != nil {
		return err
	}
	err = r.compare(input,
		comparison{createPoint, b.plugin(ctx, "Z", "backup", "create"), func() error { return b.eachFile(writeSynced) }},
		comparison{verifyPoint, b.plugin(ctx, "Intact", "backup", "verify", replicaSet), func() error { return b.eachFile(readAndRemove) }},
	)
	if err != nil {
		return err
	}
	rs, err := b.ReplicaSet(ctx, replicaSet)
	if err != nil {
		return err
	}
	took, err := b.timeRestore(ctx, "restored-"+b.topic, fmt.Sprintf("restore: {topic: %s, at: %q}", b.topic, rs.Status.RestorePoints.Requested.UTC().Format(time.RFC3339)))
	if err != nil {
		return err
	}
	r.results.addTimes(restoreTopic, input, took, creation+production)

	if err := b.kubectl(ctx, "delete", "hwt", b.topic, "--cascade=foreground")(); err != nil {
		return err
	}
	if took, err = b.timeRestore(ctx, b.topic, "restore: {}"); err != nil {
		return err
	}
	r.results.addTimes(undoDeletion, input, took, creation)
	return nil
}

func (b *backup) recordCount() int32 { return b.megabytes * 1_000_000 / recordBytes }

func (b *backup) records() (all []*kgo.Record) {
	for i := range b.recordCount() {
		value := make([]byte, recordBytes)
		_, _ = rand.Read(value) // never fails
		all = append(all, &kgo.Record{Topic: b.topic, Partition: i % b.partitions, Value: value})
	}
	return all
}

// timeRestore applies a Topic, and checks afterwards that it has all records.
func (b *backup) timeRestore(ctx context.Context, name, spec string) (time.Duration, error) {
	restored := goal{hwv1alpha1.KindTopic, hwv1alpha1.TopicRestored, metav1.ConditionTrue, name, 1}
	took, err := b.timeApply(ctx, restored, topicManifest(name, b.partitions, spec))
	if err != nil {
		return 0, err
	}
	return took, b.Eventually(ctx, 30*time.Second, func(ctx context.Context) error {
		ends, err := kadm.NewClient(b.admin).ListEndOffsets(ctx, name)
		var total int64
		ends.Each(func(end kadm.ListedOffset) { total += end.Offset })
		if err == nil && total != int64(b.recordCount()) {
			return fmt.Errorf("topic %s has %d of %d records", name, total, b.recordCount())
		}
		return err
	})
}

// eachFile passes the name and the size of a file for each partition.
func (b *backup) eachFile(use func(name string, bytes int32) error) error {
	for i := range b.partitions {
		if err := use(filepath.Join(b.scratch, fmt.Sprint(b.topic, "-", i)), b.recordCount()*recordBytes/b.partitions); err != nil {
			return err
		}
	}
	return nil
}

func writeSynced(name string, bytes int32) error {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	_, err = file.Write(make([]byte, bytes))
	return errors.Join(err, file.Sync(), file.Close())
}

func readAndRemove(name string, _ int32) error {
	_, err := os.ReadFile(name)
	return errors.Join(err, os.Remove(name))
}
