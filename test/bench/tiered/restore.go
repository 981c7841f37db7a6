package tiered

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/test/nodes"
)

const (
	// restorePoll is the resolution of the measurement.
	restorePoll = 10 * time.Millisecond
	// restoreJitter allows for the timers of the controller and the leader, which do not depend on the size.
	restoreJitter = 250 * time.Millisecond
)

// restoreTopics measures from the request to restore a tiered topic until a consumer has its first and its last record.
func (b *bench) restoreTopics(ctx context.Context, sizes ...int64) error {
	bucket, dir := filepath.Join(b.dir, "bucket"), filepath.Join(b.dir, "cluster")
	if err := os.Mkdir(bucket, 0o750); err != nil {
		return err
	}
	defer os.RemoveAll(bucket) // After a failure, the logs are enough.
	c, err := startCluster(ctx, b.bin, dir, nodeapi.Tiering{
		Bucket:               nodeapi.Bucket{Provider: nodeapi.ProviderDirectory, Bucket: bucket, Prefix: "bench"},
		BackupIntervalMillis: 5000, BackupKeepMillis: (10 * time.Minute).Milliseconds(), DeletionDelayMillis: 1000,
	}, 0)
	if err != nil {
		return err
	}
	defer c.close()
	var sources []topic
	for i, size := range sizes {
		t, err := c.fill(ctx, fmt.Sprint("source-", i), size, min(segmentBytes, sizes[0]/8))
		if err == nil {
			err = c.awaitPoint(ctx, t)
		}
		if err != nil {
			return err
		}
		sources = append(sources, t)
	}
	seconds, err := benchmark.InTurns(rounds, sources, func(round int, t topic) (float64, error) {
		took, err := c.restore(ctx, t, fmt.Sprint(t.name, "-restored-", round))
		return took.Seconds(), err
	})
	if err != nil {
		return err
	}
	short, long := benchmark.Median(seconds[0]), benchmark.Median(seconds[1])
	b.add(fmt.Sprintf("A restored topic of %g GB serves", float64(sizes[1])/gigabyte), fmt.Sprintf("%.2f s", long),
		fmt.Sprintf("%.2f s for %g GB", short, float64(sizes[0])/gigabyte))
	b.failures.Check(long <= 1.25*short+restoreJitter.Seconds(), "the larger topic takes more than 25%% and %s longer", restoreJitter)
	return nil
}

// awaitPoint returns once the newest restore point has all records of a topic.
func (c *cluster) awaitPoint(ctx context.Context, t topic) error {
	return nodes.Eventually(ctx, "a restore point with "+t.name, patience, func(ctx context.Context) error {
		all, err := points.List(ctx, c.store)
		if err != nil || len(all.Points) == 0 {
			return errors.Join(err, errors.New("there is none"))
		}
		point, err := points.Describe(ctx, c.store, all.Points[len(all.Points)-1].ID)
		if err == nil && !slices.ContainsFunc(point.Content, func(pinned nodeapi.RestorePointTopic) bool {
			return pinned.ID == t.id && int64(pinned.Partitions[0].End) == t.records
		}) {
			err = fmt.Errorf("the newest has %+v", point.Content)
		}
		return err
	})
}

// restore deletes the new topic afterwards, so that copying it does not slow the next round.
func (c *cluster) restore(ctx context.Context, source topic, name string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	controller, err := nodes.Connect(c.Voters[0].Controller)
	if err != nil {
		return 0, err
	}
	defer controller.Close()
	request := marks.TopicRestore{
		TopicSource: marks.TopicSource{Requester: name, Topic: source.name},
		Name:        name, MaxPartitions: 1, ReplicationFactor: 1, Configs: source.configs,
	}
	began := time.Now()
	response, err := controller.Request(ctx, request.Set().Request())
	if err == nil {
		err = kerr.ErrorForCode(response.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode)
	}
	if err != nil {
		return 0, fmt.Errorf("request the restore of %s: %w", name, err)
	}
	for err := c.readEnds(ctx, name, source.records); err != nil; err = c.readEnds(ctx, name, source.records) {
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("read %s: %w", name, err)
		case <-time.After(restorePoll):
		}
	}
	took := time.Since(began)
	_, err = kadm.NewClient(c.client).DeleteTopic(ctx, name)
	return took, err
}

// readEnds fetches the first and the last record of a topic.
func (c *cluster) readEnds(ctx context.Context, name string, records int64) error {
	response, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}).RequestWith(ctx, c.client.Broker(0))
	if err == nil {
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	for _, offset := range []int64{0, records - 1} {
		if err == nil {
			_, err = c.fetch(ctx, topic{name: name, id: response.Topics[0].TopicID}, offset, offset+1, true)
		}
	}
	return err
}
