package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/test/devcluster"
)

// background changes what an administrator changes, all the time but for pauses.
type background struct {
	*chaos
	random  *rand.Rand
	movable []topicPartition
	turn    sync.Mutex // held while something is being changed, and while it is paused

	mu                    sync.Mutex
	elections, configs    int
	reassigned, cancelled int
	moving                error // why replicas are not moved
}

func (b *background) pause()  { b.turn.Lock() }
func (b *background) resume() { b.turn.Unlock() }

// configKey and its cluster default are what is changed; any value does, and no record is as large.
const configKey, defaultKey = "max.message.bytes", "message.max.bytes"

// start runs the changes until stop is called.
func (b *background) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { b.run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

func (b *background) run(ctx context.Context) {
	for {
		if b.Wait(ctx, time.Second+time.Duration(b.random.Int64N(int64(6*time.Second)))) != nil {
			return
		}
		b.turn.Lock()
		switch b.random.IntN(4) {
		case 0:
			if b.clients.electPreferred(ctx) == nil {
				b.count(&b.elections)
			}
		case 1:
			value := fmt.Sprint(1<<20 + b.random.IntN(1<<20))
			b.setConfig(ctx, &hwv1alpha1.Partition{}, devcluster.SamplePartition, configKey, value)
			b.setConfig(ctx, &hwv1alpha1.ReplicaSet{}, devcluster.SampleReplicaSet, defaultKey, value)
		default:
			b.move(ctx)
		}
		b.turn.Unlock()
	}
}

func (b *background) count(what *int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	*what++
}

// setConfig changes a key in an object's spec.config.
func (b *background) setConfig(ctx context.Context, object client.Object, name, key, value string) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	object.SetNamespace(devcluster.Namespace)
	object.SetName(name)
	patch := fmt.Appendf(nil, `{"spec":{"config":{%q:%q}}}`, key, value)
	if b.Client.Patch(ctx, object, client.RawPatch("application/merge-patch+json", patch)) == nil {
		b.count(&b.configs)
	}
}

// move gives a partition three drawn nodes (KIP-455), or takes back a move that is under way.
func (b *background) move(ctx context.Context) {
	partition := b.movable[b.random.Int32N(int32(len(b.movable)))]
	nodes, cancels := b.random.Perm(dataNodes)[:3], b.random.IntN(5) == 0
	var to []int32 // none: cancel
	if !cancels {
		for _, n := range nodes {
			to = append(to, int32(n))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	request := kadm.AlterPartitionAssignmentsReq{}
	request.Assign(partition.topic, partition.index, to)
	answers, err := kadm.NewClient(b.clients.admin).AlterPartitionAssignments(ctx, request)
	if err == nil {
		err = answers.Error()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case err == nil && cancels:
		b.cancelled++
	case err == nil:
		b.reassigned++
	case !cancels && ctx.Err() == nil:
		b.moving = err
	}
}

func (b *background) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return fmt.Sprintf("%d elections of preferred leaders, %d changes of a configuration, %d reassignments, %d cancellations", b.elections, b.configs, b.reassigned, b.cancelled)
}

// moved is nil unless moves were asked for and none was taken.
func (b *background) moved() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.reassigned == 0 && b.moving != nil {
		return fmt.Errorf("no reassignment was taken: %w", b.moving)
	}
	return nil
}

// settled is nil when the specs' configs are committed. It reads the specs, because a failed patch may have applied.
func (b *background) settled(ctx context.Context) error {
	var partition hwv1alpha1.Partition
	var set hwv1alpha1.ReplicaSet
	image, err := b.audit.current()
	if err = errors.Join(err,
		b.Client.Get(ctx, client.ObjectKey{Namespace: devcluster.Namespace, Name: devcluster.SamplePartition}, &partition),
		b.Client.Get(ctx, client.ObjectKey{Namespace: devcluster.Namespace, Name: devcluster.SampleReplicaSet}, &set),
	); err != nil {
		return err
	}
	want, wantDefault := string(partition.Spec.Config[configKey]), string(ptr.Deref(set.Spec.Config, nil)[defaultKey])
	if have, _ := image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get(defaultKey); have != wantDefault {
		return fmt.Errorf("the cluster's %s is %q, want %q", defaultKey, have, wantDefault)
	}
	if have, _ := image.Config(metadata.ResourceTopic, ordersTopic).Get(configKey); have != want {
		return fmt.Errorf("%s of topic %s is %q, want %q", configKey, ordersTopic, have, want)
	}
	return nil
}
