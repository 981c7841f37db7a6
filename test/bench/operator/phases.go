package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/test/nodes"
)

const (
	// summaryWait is how long a phase continues after its last status, so that it includes the summaries of its events.
	summaryWait = 12 * time.Second
	// quietTime is how long an operator without work is observed.
	quietTime = 10 * time.Second
)

func (b *bench) runPhases(ctx context.Context) error {
	for _, phase := range []func(context.Context) error{b.startReplicaSets, b.createPartitions, b.stayIdle, b.restartOperator, b.freezeReplicaSet} {
		if err := phase(ctx); err != nil {
			return err
		}
	}
	healthy := b.statuses.partitionsOf(large)
	if err := b.killBrokers(ctx); err != nil {
		return err
	}
	degraded := b.statuses.partitionsOf(large)
	if err := b.stopOperator(); err != nil {
		return err
	}
	if err := b.revertStatuses(ctx, healthy, degraded); err != nil {
		return err
	}
	if err := b.recoverBrokers(ctx); err != nil {
		return err
	}
	if err := b.compareWithBareClient(ctx, healthy, degraded); err != nil {
		return err
	}
	return b.stopOperator()
}

func (b *bench) startReplicaSets(ctx context.Context) (err error) {
	for name := range replicaSetSpecs {
		set, err := newReplicaSet(name)
		if err != nil {
			return err
		}
		if err := errors.Join(b.create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}), b.create(ctx, set)); err != nil {
			return err
		}
	}
	for name := range replicaSetSpecs {
		if err := await(ctx, "ReplicaSet "+name, func() bool { return report.Settled(omission.InForce(b.statuses.latest(name))) }); err != nil {
			return err
		}
	}
	if b.metadata, err = b.observe(ctx, large); err != nil {
		return err
	}
	if err := b.create(ctx, newPartition(neighbor, probeTopic, 0, 2)); err != nil {
		return err
	}
	b.logf("started the cluster for %d Partitions", b.results.partitions)
	if err := b.spendRestart(ctx, timedBroker); err != nil {
		return err
	}
	return b.spendRestart(ctx, sharedBroker)
}

// spendRestart kills a broker and waits for its return, so that it stays down the next time.
func (b *bench) spendRestart(ctx context.Context, broker int) error {
	epoch := func() int64 {
		if registered, found := b.metadata.Image().Broker(ident.NodeID(broker)); found && !registered.Fenced && report.Settled(omission.InForce(b.statuses.latest(large))) {
			return registered.Epoch
		}
		return -1
	}
	var first int64
	if err := await(ctx, "the broker's registration", func() bool { first = epoch(); return first >= 0 }); err != nil {
		return err
	}
	if err := b.kill(large, broker); err != nil {
		return err
	}
	return await(ctx, "the broker's restart", func() bool { return epoch() > first })
}

// createPartitions creates half of the Partitions through Topics and half as standalone objects. The last topic goes to
// an additional broker.
func (b *bench) createPartitions(ctx context.Context) (err error) {
	half := b.results.partitions / 2
	if b.results.ownedWrites, err = b.createCounted(ctx, "of Topics", topics(half), half); err != nil {
		return err
	}
	if b.results.standaloneWrites, err = b.createCounted(ctx, "standalone", standalonePartitions(half-topicSize), half-topicSize); err != nil {
		return err
	}
	scale := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, soleBroker+1))
	if err := b.client.Patch(ctx, b.statuses.latest(large).DeepCopy(), scale); err != nil {
		return err
	}
	if err := b.spendRestart(ctx, soleBroker); err != nil {
		return err
	}
	if err := b.create(ctx, soleBrokerPartitions()...); err != nil {
		return err
	}
	if err := b.awaitHealthy(ctx, b.results.partitions); err != nil {
		return err
	}
	_, err = b.endPhase(ctx, "added a broker with one topic", summaryWait)
	return err
}

// createCounted creates objects that result in so many Partitions, and returns the operator's writes per Partition.
func (b *bench) createCounted(ctx context.Context, kind string, objects []client.Object, partitions int) (float64, error) {
	if _, err := b.audit.next(); err != nil && !errors.Is(err, errNoRequests) {
		return 0, err
	}
	total, began := len(b.statuses.partitionsOf(large))+partitions, time.Now()
	if err := b.create(ctx, objects...); err != nil {
		return 0, err
	}
	if err := b.awaitHealthy(ctx, total); err != nil {
		return 0, err
	}
	took := b.lastWrite().Sub(began).Seconds()
	b.results.creation += took
	written, err := b.endPhase(ctx, fmt.Sprintf("created %d Partitions (%s) in %.1f s", partitions, kind, took), summaryWait)
	return written / float64(partitions), err
}

func (b *bench) awaitHealthy(ctx context.Context, partitions int) error {
	return await(ctx, fmt.Sprintf("%d healthy Partitions", partitions), func() bool {
		image := b.metadata.Image()
		return partitions == b.statuses.count(large, func(p seenPartition) bool {
			is := func(condition string) bool { return meta.IsStatusConditionTrue(p.object.Status.Conditions, condition) }
			return is(hwv1alpha1.PartitionAccepted) && is(hwv1alpha1.PartitionReady) && is(hwv1alpha1.PartitionInSync) && agrees(image, p.object)
		})
	})
}

// endPhase waits, and returns the number of the operator's writes since the previous phase.
func (b *bench) endPhase(ctx context.Context, what string, wait time.Duration) (float64, error) {
	if err := pause(ctx, wait); err != nil {
		return 0, err
	}
	counted, err := b.audit.next()
	b.logf("%s: %s", what, counted)
	return counted.total(), err
}

func (b *bench) lastWrite() time.Time { return b.statuses.updatesOf(large).last }

func (b *bench) stayIdle(ctx context.Context) (err error) {
	b.results.idleWrites, err = b.endPhase(ctx, "idle", quietTime)
	return err
}

func (b *bench) restartOperator(ctx context.Context) (err error) {
	if err := errors.Join(b.stopOperator(), b.startOperator(ctx)); err != nil {
		return err
	}
	if err := b.awaitReconciliations(ctx); err != nil {
		return err
	}
	b.results.restartWrites, err = b.endPhase(ctx, "restarted the operator", quietTime)
	return err
}

// awaitReconciliations waits until a new operator has completed as many reconciliations as there are Partitions.
func (b *bench) awaitReconciliations(ctx context.Context) error {
	return await(ctx, "the operator's first reconciliations", func() bool {
		done, err := nodes.Metric(ctx, b.metricsAddress, `controller_runtime_reconcile_total{controller="partition",result="success"}`)
		return err == nil && int(done) >= b.results.partitions
	})
}

// freezeReplicaSet stops a ReplicaSet's only node without closing its connections, and then creates Partitions on it,
// whose admin requests hang.
func (b *bench) freezeReplicaSet(ctx context.Context) (err error) {
	var stuck []client.Object
	for i := range 8 * concurrency {
		stuck = append(stuck, newPartition(frozen, fmt.Sprint("t", i), 0, 1))
	}
	if _, err := localkube.Signal(b.Dir(), frozen+"/"+podName(frozen, 0), localkube.Pause); err != nil {
		return err
	}
	stopProbe := b.probe(ctx)
	waitErr := errors.Join(b.create(ctx, stuck...), pause(ctx, quietTime))
	if b.results.neighborDelayWhileDead, err = stopProbe(); err != nil || waitErr != nil {
		return errors.Join(err, waitErr)
	}
	if _, err := localkube.Signal(b.Dir(), frozen+"/"+podName(frozen, 0), localkube.Resume); err != nil {
		return err
	}
	err = await(ctx, "the frozen ReplicaSet's recovery", func() bool {
		return len(stuck) == b.statuses.count(frozen, func(p seenPartition) bool { return p.object.Status.TopicID != "" })
	})
	if err != nil {
		return err
	}
	_, err = b.endPhase(ctx, "froze another ReplicaSet", time.Second)
	return err
}

// killBrokers causes the mass change: every Partition changes once. The second broker is killed during the backlog.
func (b *bench) killBrokers(ctx context.Context) (err error) {
	r := &b.results
	stopProbe := b.probe(ctx)
	first := time.Now()
	second, killErr := b.killBoth(ctx, first)
	if r.neighborDelayInBacklog, err = stopProbe(); err != nil || killErr != nil {
		return errors.Join(err, killErr)
	}
	total, err := b.endPhase(ctx, "killed 2 brokers", summaryWait)
	r.massWrites = total / float64(r.partitions)

	commits := b.metadata.since(first)
	r.mass = b.lastWrite().Sub(commits[0].at).Seconds()
	r.overtaken = mostOvertaken(b.updates(commits))
	r.setDelay = b.setDelay(first, second)
	r.setDelayInBacklog = b.setDelay(second, time.Now())
	return err
}

// killBoth returns when every status agrees with the metadata. second is when it killed the second broker.
func (b *bench) killBoth(ctx context.Context, first time.Time) (second time.Time, _ error) {
	written := func(p seenPartition) bool { return p.at.After(first) }
	if err := b.kill(large, sharedBroker); err != nil {
		return second, err
	}
	if err := await(ctx, "a quarter of the statuses", func() bool { return b.statuses.count(large, written) >= b.results.partitions/4 }); err != nil {
		return second, err
	}
	second = time.Now()
	if err := b.kill(large, soleBroker); err != nil {
		return second, err
	}
	return second, await(ctx, "all statuses", func() bool {
		image := b.metadata.Image()
		return b.statuses.all(large, func(p seenPartition) bool { return written(p) && agrees(image, p.object) })
	})
}

// updates pairs each Partition's last write with the first commit that it agrees with.
func (b *bench) updates(commits []commit) (all []update) {
	for _, p := range b.statuses.partitionsOf(large) {
		if i := slices.IndexFunc(commits, func(c commit) bool { return agrees(c.image, p.object) }); i >= 0 {
			committed := committedPartition(commits[i].image, p.object)
			all = append(all, update{commits[i].at, p.at, committed.Leader < 0 || underMinISR(commits[i].image, p.object.EffectiveTopic(), committed)})
		}
	}
	return all
}

// setDelay returns the worst delay of the large ReplicaSet's status for the commits of a period.
func (b *bench) setDelay(start, end time.Time) float64 {
	var committed, shown []healthAt
	for _, c := range b.metadata.since(start) {
		committed = append(committed, healthAt{c.at, committedHealth(c.image)})
	}
	for _, set := range b.statuses.history(large) {
		shown = append(shown, healthAt{set.at, shownHealth(set.object)})
	}
	return worstDelay(committed, shown, end)
}

// recoverBrokers restarts the killed brokers. The bare client has left every status wrong, so there is a backlog throughout.
func (b *bench) recoverBrokers(ctx context.Context) error {
	if err := b.startOperator(ctx); err != nil {
		return err
	}
	restarted := time.Now()
	if err := await(ctx, "the operator's first write", func() bool { return b.lastWrite().After(restarted) }); err != nil {
		return err
	}
	began := time.Now()
	for _, broker := range []int{sharedBroker, soleBroker} {
		if err := b.client.Delete(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: large, Name: podName(large, broker)}}); err != nil {
			return err
		}
	}
	err := await(ctx, "the brokers' recovery", func() bool {
		set := b.statuses.latest(large)
		shown := shownHealth(set)
		// A disruption ends when its broker has regained its preferred leaderships.
		return shown.partitionsInSync && shown.replicasAvailable && shown == committedHealth(b.metadata.Image()) && len(set.Status.Disruptions) == 0
	})
	b.results.setDelayInRecovery = b.setDelay(began, time.Now())
	b.logf("recovered both brokers in %.1f s", time.Since(began).Seconds())
	return err
}
