package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/nodes"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	mirroredTopic, mirroredGroup = "mirrored", "upstream-readers"
	// mirroredRetention outlasts every outage, and ends within the first quarter of a run of the default length.
	mirroredRetention = "300000"
)

// soakMirror copies a transactional topic and a group's offset from a node that has no faults. A read_committed consumer of
// the copy must receive the numbers from 1 on, each once.
type soakMirror struct {
	*soak
	source *nodes.Cluster
	object *hwv1alpha1.Mirror
	// written and read are the last committed number on each side, and offset the group's in the source.
	written, read atomic.Uint64
	offset        atomic.Int64
}

func newSoakMirror(ctx context.Context, s *soak) (_ soakWorkload, err error) {
	m := &soakMirror{soak: s}
	m.source, err = nodes.Start(nodes.Options{
		Bin: s.Options.Bin, Dir: filepath.Join(filepath.Dir(s.Dir), "upstream"), Voters: []int32{1},
		Config: "defaults: {replicationFactor: 1, minInSyncReplicas: 1}\n",
	})
	if err != nil {
		return nil, err
	}
	m.object = &hwv1alpha1.Mirror{ObjectMeta: metav1.ObjectMeta{Namespace: devcluster.Namespace, Name: "upstream"}, Spec: hwv1alpha1.MirrorSpec{
		ReplicaSetRef: hwv1alpha1.LocalReplicaSetReference{Name: devcluster.SampleReplicaSet},
		Source:        hwv1alpha1.MirrorSource{BootstrapServers: m.source.Seeds()},
		Topics:        hwv1alpha1.NameSelector{Include: []hwv1alpha1.NamePattern{mirroredTopic}},
	}}
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(m.source.Seeds()...))
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	if err := s.Eventually(ctx, time.Minute, func(ctx context.Context) error {
		_, err := admin.CreateTopic(ctx, 1, 1, map[string]*string{"retention.ms": new(mirroredRetention), "segment.ms": new("10000")}, mirroredTopic)
		return err
	}); err != nil {
		return nil, err
	}
	if err := s.Client.Create(ctx, m.object); err != nil {
		return nil, err
	}
	return m, s.Eventually(ctx, 2*time.Minute, m.caughtUp)
}

func (m *soakMirror) caughtUp(ctx context.Context) error {
	if err := m.Client.Get(ctx, client.ObjectKeyFromObject(m.object), m.object); err != nil {
		return err
	}
	want := highwatertest.HaveCondition(hwv1alpha1.MirrorCaughtUp, metav1.ConditionTrue).WithReason(hwv1alpha1.ReasonCaughtUp)
	if matches, _ := want.Match(m.object); !matches || len(m.object.Status.Gaps) > 0 {
		return fmt.Errorf("%s; gaps: %v", want.FailureMessage(m.object), m.object.Status.Gaps)
	}
	return nil
}

func (m *soakMirror) run(ctx context.Context) {
	defer m.source.Crash()
	var running sync.WaitGroup
	defer running.Wait()
	for _, work := range []func(context.Context) error{m.produce, m.consume} {
		running.Go(func() {
			if err := work(ctx); ctx.Err() == nil {
				m.clients.record.complain("topic %s: %v", mirroredTopic, err)
			}
		})
	}
}

// produce aborts every third transaction, whose numbers the next one repeats.
func (m *soakMirror) produce(ctx context.Context) error {
	const recordsEach = 5
	producer, err := workload.NewClient(m.source.Seeds(), kgo.TransactionalID(mirroredTopic), kgo.DefaultProduceTopic(mirroredTopic))
	if err != nil {
		return err
	}
	defer producer.Close()
	for n := 1; err == nil && rest(ctx, 200*time.Millisecond); n++ {
		records, commit := make([]*kgo.Record, recordsEach), n%3 != 0
		for i := range uint64(recordsEach) {
			records[i] = &kgo.Record{Value: encode(m.written.Load() + i + 1)}
		}
		err = workload.Transact(ctx, producer, kgo.TransactionEndTry(commit), records...)
		if err == nil && commit {
			m.written.Add(recordsEach)
			err = kadm.NewClient(producer).CommitAllOffsets(ctx, mirroredGroup, kadm.OffsetsFromRecords(*records[0]))
			m.offset.Store(records[0].Offset)
		}
	}
	return err
}

func (m *soakMirror) consume(ctx context.Context) error {
	consumer, err := kgo.NewClient(append(m.clients.options(), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(time.Second),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{mirroredTopic: {0: kgo.NewOffset().AtStart()}}))...)
	if err != nil {
		return err
	}
	defer consumer.Close()
	for ctx.Err() == nil {
		for _, r := range consumer.PollFetches(ctx).Records() {
			if want := m.read.Add(1); decode(r.Value) != want {
				return fmt.Errorf("offset %d of the copy has the number %d instead of %d", r.Offset, decode(r.Value), want)
			}
		}
	}
	return nil
}

func (m *soakMirror) settle(ctx context.Context) error {
	written, offset := m.written.Load(), m.offset.Load()
	return m.Eventually(ctx, 2*time.Minute, func(ctx context.Context) error {
		offsets, err := kadm.NewClient(m.clients.admin).FetchOffsets(ctx, mirroredGroup)
		if copied := offsets[mirroredTopic][0].At; err != nil || written == 0 || m.read.Load() < written || copied < offset {
			return errors.Join(err, fmt.Errorf("the copy has %d of %d records, and the group's offset %d of %d", m.read.Load(), written, copied, offset))
		}
		return m.caughtUp(ctx)
	})
}

func (m *soakMirror) String() string {
	return fmt.Sprintf("mirror: %d committed records written to the source, and %d read from the copy", m.written.Load(), m.read.Load())
}
