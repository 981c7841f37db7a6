package operator

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/test/nodes"
)

const (
	// manyTopicsSpec gives the voter enough memory for 50,000 replicas on each broker.
	manyTopicsSpec = `{replicas: 6, quorum: {voters: 1, resources: {limits: {memory: 8Gi}}}, storage: {size: 10Gi}, ` +
		`defaults: {minInSyncReplicas: 2, partitionObjects: None}}`
)

// topicResults are the figures of the cluster without Partition objects. Times are in seconds.
type topicResults struct {
	creation, creationWrites, restartWrites float64
	// fencing is the time from the kill until the metadata record, and setDelay from there until the status.
	fencing, setDelay, mass          float64
	changed, massWrites, operatorCPU float64
}

func (b *bench) runTopicPhases(ctx context.Context, topics int) (r topicResults, _ error) {
	if err := b.startSimulatedSet(ctx); err != nil {
		return r, err
	}
	for _, phase := range []func(context.Context, int, *topicResults) error{b.createTopics, b.addTraffic,
		b.restartWithTopics, b.killWithTopics} {
		if err := phase(ctx, topics, &r); err != nil {
			return r, err
		}
	}
	if n := len(b.statuses.partitionsOf(large)); n > 0 {
		return r, fmt.Errorf("the operator created %d Partitions", n)
	}
	return r, b.stopOperator()
}

func (b *bench) startSimulatedSet(ctx context.Context) (err error) {
	set := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: large, Name: large}}
	set.Spec.ClientAccess = hwv1alpha1.ClientAccessOpen
	if err := yaml.UnmarshalStrict([]byte(manyTopicsSpec), &set.Spec); err != nil {
		return err
	}
	if err := errors.Join(b.create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: large}}),
		b.create(ctx, set)); err != nil {
		return err
	}
	if err := await(ctx, "the ReplicaSet",
		func() bool { return report.Settled(omission.InForce(b.statuses.latest(large))) }); err != nil {
		return err
	}
	if b.metadata, err = b.observe(ctx, large); err != nil {
		return err
	}
	if err := b.spendRestart(ctx, sharedBroker); err != nil {
		return err
	}
	_, err = b.endPhase(ctx, "started the cluster", 0)
	return err
}

func (b *bench) createTopics(ctx context.Context, topics int, r *topicResults) error {
	objects := make([]client.Object, topics)
	for i := range objects {
		objects[i] = newTopic(i, b.partitionsPerTopic)
	}
	began := time.Now()
	if err := b.create(ctx, objects...); err != nil {
		return err
	}
	if err := b.awaitTopics(ctx, topics); err != nil {
		return err
	}
	b.metadata.since(time.Now()) // Releases the images of the creation.
	r.creation = b.statuses.lastTopicWrite().Sub(began).Seconds()
	err := await(ctx, "the ReplicaSet's counts", func() bool {
		c := b.statuses.latest(large).Status.Partitions
		return c != nil && int(c.Total) >= topics*int(b.partitionsPerTopic) && c.Unmanaged == 0
	})
	if err != nil {
		return err
	}
	written, err := b.endPhase(ctx, fmt.Sprintf("created %d Topics in %.1f s", topics, r.creation), summaryWait)
	r.creationWrites = written / float64(topics)
	return err
}

// awaitTopics waits until every Topic is applied and shows the committed counts.
func (b *bench) awaitTopics(ctx context.Context, topics int) error {
	return await(ctx, "the status of all Topics", func() bool {
		image := b.metadata.Image()
		return b.statuses.allTopics(topics, func(t *hwv1alpha1.Topic) bool { return topicAgrees(image, t) })
	})
}

func topicAgrees(image *metadata.Image, t *hwv1alpha1.Topic) bool {
	topic, found := image.Topic(t.Name)
	if !found || !meta.IsStatusConditionFalse(t.Status.Conditions, hwv1alpha1.ConditionReconciling) {
		return false
	}
	var inSync, online, rejecting int32
	for _, p := range topic.Partitions() {
		if len(p.ISR) == len(p.Replicas) {
			inSync++
		}
		if p.Leader >= 0 {
			online++
		}
		if underMinISR(image, t.Name, p) {
			rejecting++
		}
	}
	s := &t.Status
	return s.InSyncPartitions == inSync && s.ReadyPartitions == online && s.UnderMinISRPartitions == rejecting &&
		len(s.WorstPartitions) == min(hwv1alpha1.MaxWorstPartitions, int(t.Spec.Partitions-inSync))
}

func (b *bench) restartWithTopics(ctx context.Context, topics int, r *topicResults) error {
	if err := errors.Join(b.stopOperator(), b.startOperator(ctx)); err != nil {
		return err
	}
	err := await(ctx, "the operator's first reconciliations", func() bool {
		done, err := nodes.Metric(ctx, b.metricsAddress,
			`controller_runtime_reconcile_total{controller="topic",result="success"}`)
		return err == nil && int(done) >= topics
	})
	if err != nil {
		return err
	}
	r.restartWrites, err = b.endPhase(ctx, "restarted the operator", quietTime)
	return err
}

func (b *bench) killWithTopics(ctx context.Context, topics int, r *topicResults) error {
	cpuBefore, cpuErr := procs.CPUTime(b.operator.Pid())
	killed := time.Now()
	if err := errors.Join(cpuErr, b.kill(large, sharedBroker)); err != nil {
		return err
	}
	err := await(ctx, "the broker's fencing", func() bool {
		broker, _ := b.metadata.Image().Broker(sharedBroker)
		return broker.Fenced
	})
	if err := errors.Join(err, b.awaitTopics(ctx, topics)); err != nil {
		return err
	}
	cpuAfter, cpuErr := procs.CPUTime(b.operator.Pid())
	if r.massWrites, err = b.endPhase(ctx, "killed a broker", summaryWait); err != nil || cpuErr != nil {
		return errors.Join(err, cpuErr)
	}
	for topic := range b.metadata.Image().Topics() {
		for _, p := range topic.Partitions() {
			if p.UnderReplicated() {
				r.changed++
				break
			}
		}
	}
	commits := b.metadata.since(killed)
	r.fencing, r.setDelay = commits[len(commits)-1].at.Sub(killed).Seconds(), b.setDelay(killed, time.Now())
	r.mass, r.operatorCPU = b.statuses.lastTopicWrite().Sub(killed).Seconds(), (cpuAfter - cpuBefore).Seconds()
	return nil
}

// tabulateTopics returns the table, and the figures above their bounds.
func tabulateTopics(topics, partitionsPerTopic int, r topicResults, peakMB float64) (table benchmark.Table, failures benchmark.Failures) {
	table.Columns = []string{fmt.Sprintf("Topics of %d partitions", partitionsPerTopic), fmt.Sprint(topics)}
	for _, row := range []struct {
		name, format string
		limit, value float64
	}{
		{"ReplicaSet status after a broker is killed", "%.2f s", noLimit, r.fencing + r.setDelay},
		{"of that, until the controller has fenced the broker", "%.2f s", noLimit, r.fencing},
		{"Mass change: changed Topics", "%.0f", noLimit, r.changed},
		{"Mass change: writes per changed Topic", "%.3f", 1.1, r.massWrites / r.changed},
		{"Mass change: time until all statuses agree", "%.1f s", noLimit, r.mass},
		{"Mass change: operator CPU", "%.1f s", noLimit, r.operatorCPU},
		{"Creation: time for all Topics", "%.1f s", noLimit, r.creation},
		{"Creation: writes per Topic", "%.2f", noLimit, r.creationWrites},
		{"Writes after an operator restart", "%.0f", 0, r.restartWrites},
		{"Operator's peak RSS", "%.0f MiB", 256, peakMB * 1e6 / (1 << 20)},
	} {
		table.Add(row.name, fmt.Sprintf(row.format, row.value))
		failures.Check(row.limit == noLimit || row.value <= row.limit,
			"%s, %d Topics: "+row.format+", above "+row.format, row.name, topics, row.value, row.limit)
	}
	return table, failures
}
