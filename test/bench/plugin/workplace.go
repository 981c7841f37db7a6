package plugin

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/share"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	workTopic           = "shop.orders"
	queue               = "workers"
	deadLetterTopic     = "dlq.workers"
	deadLetters         = 100
	recordsPerPartition = 10
)

// workplace has what the jobs act on: a tenant's topic with all the partitions and 1 replica, and a queue's dead letters.
type workplace struct {
	*load
	// bootstrap and clientConfig are for Kafka's scripts.
	bootstrap, clientConfig string
	// records is the number of records that the topic had after growTo.
	records int64
}

func newWorkplace(ctx context.Context, l *load) (*workplace, error) {
	c := l.cluster
	if _, err := c.Kubectl(ctx, "apply", "-f", "test/bench/plugin/tenant.yaml"); err != nil {
		return nil, err
	}
	if _, err := c.Kubectl(ctx, "wait", "--for=condition=Ready", "--timeout=2m", "--all", "--all-namespaces", "hwusers"); err != nil {
		return nil, err
	}
	dir := filepath.Join(c.Dir, "client")
	bootstrap, err := c.Dev(ctx, "bootstrap", devcluster.SampleReplicaSet, "--config", dir)
	if err != nil {
		return nil, err
	}
	w := &workplace{load: l, bootstrap: strings.TrimSpace(string(bootstrap)), clientConfig: filepath.Join(dir, hwv1alpha1.UserKeyJavaConfig)}
	return w, w.writeDeadLetters(ctx)
}

// writeDeadLetters writes them as a broker would, each with a copy of its record.
func (w *workplace) writeDeadLetters(ctx context.Context) error {
	if _, err := kadm.NewClient(w.writer).CreateTopic(ctx, 1, 1, map[string]*string{topicconfig.DeadLetterQueueEnable: new("true")}, deadLetterTopic); err != nil {
		return err
	}
	letters := make([]*kgo.Record, deadLetters)
	for i := range letters {
		letters[i] = &kgo.Record{Topic: deadLetterTopic, Value: []byte("letter")}
		for _, h := range (share.Origin{Group: queue, Topic: workTopic}).Headers(share.Letter{Offset: ident.Offset(i), Deliveries: 1}) {
			letters[i].Headers = append(letters[i].Headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
		}
	}
	if err := w.writer.ProduceSync(ctx, letters...).FirstErr(); err != nil {
		return err
	}
	return workload.ConfigureGroup(ctx, w.writer, queue, brokerconfig.DeadLetterTopic+"="+deadLetterTopic)
}

// growTo recreates the topic with more partitions, because a key search reads all of one that has grown.
func (w *workplace) growTo(ctx context.Context, partitions int) error {
	topics := kadm.NewClient(w.writer)
	if w.records > 0 {
		if _, err := topics.DeleteTopic(ctx, workTopic); err != nil {
			return err
		}
	}
	// One request cannot create 10,000 partitions.
	if _, err := topics.CreateTopic(ctx, 1, 1, nil, workTopic); err != nil {
		return err
	}
	if grown, err := topics.UpdatePartitions(ctx, partitions, workTopic); err != nil || grown.Error() != nil {
		return errors.Join(err, grown.Error())
	}
	if err := w.cluster.Eventually(ctx, 5*time.Minute, func(ctx context.Context) error { return w.checkLeaders(ctx, partitions) }); err != nil {
		return err
	}
	producer, err := w.connect(kgo.DefaultProduceTopic(workTopic))
	if err != nil {
		return err
	}
	defer producer.Close()
	records := make([]*kgo.Record, partitions*recordsPerPartition)
	for i := range records {
		records[i] = &kgo.Record{
			Key: fmt.Append(nil, "order-", i), Value: fmt.Append(nil, "record-", i), Headers: []kgo.RecordHeader{{Key: "trace", Value: fmt.Append(nil, i)}},
		}
	}
	w.records = int64(len(records))
	return producer.ProduceSync(ctx, records...).FirstErr()
}

// checkLeaders requests the end of each partition from its leader.
func (w *workplace) checkLeaders(ctx context.Context, partitions int) error {
	ends, err := kadm.NewClient(w.writer).ListEndOffsets(ctx, workTopic)
	if served := len(ends[workTopic]); err == nil && served != partitions {
		return fmt.Errorf("the brokers serve %d partitions", served)
	}
	return errors.Join(err, ends.Error())
}

func (w *workplace) prepare(ctx context.Context, j job) (err error) {
	if j.prepare != "" {
		_, err = w.cluster.Highwater(ctx, strings.Fields(j.prepare)...)
	}
	return err
}
