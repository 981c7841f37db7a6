package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/test/devcluster"
)

// twoCompactions is the time in which a broker compacts a busy log twice: its cleaner looks for work every 15 s.
const twoCompactions = 35 * time.Second

// tablePartition is compacted and has no retention, so only missed tombstones make a follower empty its log.
var tablePartition = topicPartition{"table", 0}

// outage isolates a broker for long enough that compaction would remove the tombstones that it misses, were they not
// held. Reassignments, elections and other faults continue.
func (p *player) outage() error {
	p.step.hold += twoCompactions
	return p.cutNode()
}

// longOutage isolates a replica of tablePartition until its leader has stopped holding tombstones for it and has removed
// them. The replica must then copy the log again (docs/adr/0033). Meanwhile, retention passes the ends of the broker's
// other logs. It runs alone, because an election restarts the hold and a reassignment can remove the replica.
func (p *player) longOutage() error {
	replicas, err := p.audit.replicasOf(tablePartition)
	if err != nil {
		return fmt.Errorf("%w: %w", errSkipped, err)
	}
	r := replicas[p.random.IntN(len(replicas))]
	pod := devcluster.SamplePod(int32(r.node))
	before, err := p.lastTombstoneReset(p.ctx, r)
	if err != nil {
		return err
	}
	p.note("%s, until it has missed tombstones of %s", pod, r.topicPartition)
	if err = p.fault("cut", pod, "*", "*", false, 0); err == nil {
		err = p.awaitTombstonesRemoved(r)
	}
	if err := cmp.Or(p.fault("heal", pod, "*", "*", false, 0), err); err != nil { // errSkipped must not hide a failure
		return err
	}
	return p.Eventually(p.ctx, time.Minute, func(ctx context.Context) error {
		last, err := p.lastTombstoneReset(ctx, r)
		if err != nil {
			return err
		}
		if last <= before {
			return fmt.Errorf("%s has not copied %s again for missed tombstones", pod, r.topicPartition)
		}
		p.note("%s copies %s again", pod, r.topicPartition)
		return nil
	})
}

// awaitTombstonesRemoved waits until one leader has led without the replica for its patience and 2 compactions. If late
// elections prevent that, it skips the fault, because the workloads do not wait for a much longer outage.
func (p *player) awaitTombstonesRemoved(r replica) error {
	needed := exec.MinTombstonePatience + wait.Scaled(twoCompactions)
	var epoch ident.Epoch
	since := time.Now()
	err := p.Eventually(p.ctx, 150*time.Second, func(context.Context) error {
		_, partition, err := p.audit.partition(r.topicPartition)
		if err != nil {
			return err
		}
		if partition.LeaderEpoch != epoch || slices.Contains(partition.ISR, r.node) {
			epoch, since = partition.LeaderEpoch, time.Now()
		}
		if led := time.Since(since); led < needed {
			return fmt.Errorf("%s has had one leader and no node %d in its ISR for %v, want %v", r.topicPartition, r.node, led, needed)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("%w: %w", errSkipped, err)
	}
	return nil
}

// lastTombstoneReset returns the sequence number of the last node event that reports the replica's reset for missed
// tombstones, or -1.
func (p *player) lastTombstoneReset(ctx context.Context, r replica) (int64, error) {
	var page nodeapi.FactPage
	if err := p.getJSON(ctx, devcluster.SamplePod(int32(r.node)), "/facts", &page); err != nil {
		return 0, err
	}
	for _, f := range slices.Backward(page.Facts) {
		if f.Kind == nodeapi.ReplicaReset && f.Reason == nodeapi.MissedTombstones && f.TopicID == r.topicID && f.Index == r.index {
			return f.Seq, nil
		}
	}
	return -1, nil
}
