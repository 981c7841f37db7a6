package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/history"
)

const (
	ledgerPrefix   = "ledger-"
	scratchPrefix  = "scratch-"
	scratchRecords = 200
	// tenantNamespace has the Topic of every other round.
	tenantNamespace = "tenant"
)

// topicChurn creates and deletes topics with names that never repeat, so that anything kept per topic accumulates. Each
// round takes a Topic object through its life, and then checks concurrent admin requests for linearizability.
type topicChurn struct {
	*soak
	random   *rand.Rand
	rounds   atomic.Int64
	requests int
}

func newTopicChurn(ctx context.Context, s *soak) (soakWorkload, error) {
	namespace, set := &corev1.Namespace{}, &hwv1alpha1.ReplicaSet{}
	namespace.Name, set.Namespace, set.Name = tenantNamespace, devcluster.Namespace, devcluster.SampleReplicaSet
	grant := fmt.Appendf(nil, `{"spec":{"tenants":[{"namespace":%q,"prefix":%q,"topics":{"maxPartitions":100}}]}}`, tenantNamespace, scratchPrefix)
	if err := errors.Join(s.Client.Create(ctx, namespace), s.Client.Patch(ctx, set, client.RawPatch(types.MergePatchType, grant))); err != nil {
		return nil, err
	}
	return &topicChurn{soak: s, random: s.newRandom()}, nil
}

func (t *topicChurn) run(ctx context.Context) {
	for n := 1; ctx.Err() == nil; n++ {
		namespace := []string{devcluster.Namespace, tenantNamespace}[n%2]
		err := errors.Join(t.useTopicObject(ctx, namespace, fmt.Sprint(scratchPrefix, n)), t.raceAdmins(ctx, fmt.Sprint(ledgerPrefix, n)))
		if err == nil {
			t.rounds.Add(1)
		} else if ctx.Err() == nil {
			t.clients.record.complain("%v", err)
		}
	}
}

// useTopicObject has the operator create a topic, writes and reads it, and has the operator delete it.
func (t *topicChurn) useTopicObject(ctx context.Context, namespace, name string) error {
	const within = 4 * time.Minute // covers a long outage, or a rolling update with a restart of the operator
	topic := &hwv1alpha1.Topic{Spec: hwv1alpha1.TopicSpec{Partitions: 2, ReplicationFactor: new(int32(3)), DeletionPolicy: new(hwv1alpha1.DeletionDelete)}}
	topic.Namespace, topic.Name = namespace, name
	topic.Spec.ReplicaSetRef = hwv1alpha1.ReplicaSetReference{Namespace: devcluster.Namespace, Name: devcluster.SampleReplicaSet}
	if err := t.Client.Create(ctx, topic); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, wait.Scaled(within))
	defer cancel()
	if err := t.writeAndRead(limited, name); err != nil {
		return fmt.Errorf("topic %s: %w", name, err)
	}
	if err := t.Eventually(ctx, within, func(ctx context.Context) error {
		err := t.Client.Get(ctx, client.ObjectKeyFromObject(topic), topic)
		if err == nil && topic.Status.DeletionPolicy != hwv1alpha1.DeletionDelete {
			return fmt.Errorf("the deletion policy of Topic %s is %q", name, topic.Status.DeletionPolicy)
		}
		return err
	}); err != nil {
		return err
	}
	if err := t.Client.Delete(ctx, topic); err != nil {
		return err
	}
	return t.Eventually(ctx, within, func(ctx context.Context) error {
		image, err := t.audit.current()
		if err != nil {
			return err
		}
		if _, exists := image.Topic(name); exists || !apierrors.IsNotFound(t.Client.Get(ctx, client.ObjectKeyFromObject(topic), topic)) {
			return fmt.Errorf("the deleted Topic %s or its Kafka topic still exists", name)
		}
		return nil
	})
}

// writeAndRead starts to write before the topic exists, as an application that is deployed with its Topic does.
func (t *topicChurn) writeAndRead(ctx context.Context, topic string) error {
	producer, err := kgo.NewClient(append(t.clients.options(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1),
		kgo.ProduceRequestTimeout(4*time.Second))...)
	if err != nil {
		return err
	}
	defer producer.Close()
	defer context.AfterFunc(ctx, producer.Close)() // an idempotent producer ignores ctx for records in flight
	var records []*kgo.Record
	for i := range uint64(scratchRecords) {
		records = append(records, &kgo.Record{Topic: topic, Value: encode(i + 1)})
	}
	if err := producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	got, err := t.clients.below(ctx, topic, 0, scratchRecords)
	if err == nil && !slices.EqualFunc(got, records, func(got history.Record, sent *kgo.Record) bool {
		return got.Offset == sent.Offset && got.Value == decode(sent.Value)
	}) {
		err = fmt.Errorf("the %d records read are not the %d acknowledged ones", len(got), len(records))
	}
	return err
}

// raceAdmins lets several clients create, grow and delete one topic, checks their history, and cleans up.
func (t *topicChurn) raceAdmins(ctx context.Context, name string) error {
	const requestsEach = 8
	var ops [topicClients][]history.TopicOp
	var running sync.WaitGroup
	for i := range ops {
		random := rand.New(rand.NewPCG(t.random.Uint64(), 0))
		running.Go(func() {
			for len(ops[i]) < requestsEach && rest(ctx, time.Duration(random.Int64N(int64(maxRest)))) {
				ops[i] = append(ops[i], t.clients.changeTopic(ctx, name, random))
			}
		})
	}
	running.Wait()
	all := slices.Concat(ops[:]...)
	result := history.CheckTopics(all, linearWithin)
	t.requests += result.Operations
	if len(result.Broken)+len(result.Undecided) > 0 {
		return fmt.Errorf("the requests for topic %s are not linearizable: %+v", name, all)
	}
	// A request that timed out can create a topic later, so this covers those of earlier rounds too.
	if image, err := t.audit.current(); err == nil {
		for topic := range image.Topics() {
			if strings.HasPrefix(topic.Name, ledgerPrefix) {
				_, _ = kadm.NewClient(t.clients.admin).DeleteTopic(ctx, topic.Name) // the next round retries
			}
		}
	}
	return nil
}

// settle requires a round to end after the faults.
func (t *topicChurn) settle(ctx context.Context) error {
	before := t.rounds.Load()
	return t.Eventually(ctx, 2*time.Minute, func(context.Context) error {
		if t.rounds.Load() == before {
			return errors.New("no topic was created and deleted since the faults ended")
		}
		return nil
	})
}

func (t *topicChurn) String() string {
	return fmt.Sprintf("topics: %d Topics created, used and deleted; %d admin requests checked for linearizability", t.rounds.Load(), t.requests)
}
