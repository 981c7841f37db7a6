package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/test/devcluster"
)

// reportWithin covers a broker's check of the bucket, an update of the recovery point, and a restart of the operator, each of
// which can take 30 s.
const reportWithin = 2 * time.Minute

// settleTiers requires that the bucket gets everything that exists now, and that every replica of the tiered partitions then
// drops it. The faults must have ended, and the writes must continue, because only sealed segments leave a volume.
//
// No replica's log may start above maxStart. A follower with such a start deletes records only once it leads, so reads can miss it.
func (c *chaos) settleTiers(ctx context.Context, tiered []topicPartition, maxStart int64) error {
	c.Say("uploads must catch up, and every replica of %d tiered partitions must drop its segments", len(tiered))
	if len(tiered) == 0 {
		return errors.New("no partition is tiered")
	}
	faultsEnded, ends := time.Now(), map[topicPartition]int64{}
	for _, p := range tiered {
		if err := c.Eventually(ctx, reportWithin, func(ctx context.Context) error {
			_, leader, err := c.tieredLeader(ctx, p)
			ends[p] = int64(leader.HighWatermark)
			return err
		}); err != nil {
			return err
		}
	}
	for _, p := range tiered {
		if err := c.Eventually(ctx, reportWithin, func(ctx context.Context) error { return c.dropped(ctx, p, maxStart, ends[p]) }); err != nil {
			return err
		}
	}
	return c.Eventually(ctx, reportWithin, func(ctx context.Context) error { return c.backedUp(ctx, faultsEnded) })
}

// tieredLeader returns a tiered partition's leader and its state.
func (c *chaos) tieredLeader(ctx context.Context, p topicPartition) (replica, nodeapi.Replica, error) {
	topicID, partition, err := c.audit.partition(p)
	if err != nil {
		return replica{}, nodeapi.Replica{}, err
	}
	r := replica{p, topicID, partition.Leader}
	state, err := c.tieredState(ctx, r)
	if err == nil && state.Role != nodeapi.RoleLeader {
		err = fmt.Errorf("node %d does not lead %s", r.node, p)
	}
	return r, state, err
}

// dropped returns nil if only the bucket has the partition's oldest records, and no replica has any below end.
func (c *chaos) dropped(ctx context.Context, p topicPartition, maxStart, end int64) error {
	replicas, err := c.audit.replicasOf(p)
	if err != nil {
		return err
	}
	for _, r := range replicas {
		state, err := c.tieredState(ctx, r)
		if err != nil {
			return err
		}
		if int64(state.LogStartOffset) > maxStart {
			return fmt.Errorf("node %d has %d as the log start of %s, although nothing may delete its records", r.node, state.LogStartOffset, p)
		}
		if t := state.Tier; int64(t.LocalStartOffset) < end || t.LocalStartOffset <= state.LogStartOffset {
			return fmt.Errorf("node %d has not dropped %s up to offset %d: its log starts at %d, its volume at %d, and the uploads end at %d",
				r.node, p, end, state.LogStartOffset, t.LocalStartOffset, t.UploadedEnd)
		}
	}
	return nil
}

// backedUp returns nil if the recovery point has passed a time, and no condition reports a problem with the bucket.
func (c *chaos) backedUp(ctx context.Context, after time.Time) error {
	rs, err := c.bucketConditionsAre(ctx, metav1.ConditionTrue)
	if err != nil {
		return err
	}
	// The recovery point never decreases, so one that a wrong clock has put in the future would prove nothing.
	if b := rs.Status.Backup; b == nil || !b.RecoveryPoint.After(after) || b.RecoveryPoint.After(time.Now()) {
		return fmt.Errorf("the backup's status is %v, want a recovery point between %v and now", b, after.Round(time.Second))
	}
	return nil
}

// bucketConditionsAre checks BucketAvailable and BackupCurrent. The Partitions count as False if one has UploadsCurrent=False.
func (c *chaos) bucketConditionsAre(ctx context.Context, want metav1.ConditionStatus) (*hwv1alpha1.ReplicaSet, error) {
	var partitions hwv1alpha1.PartitionList
	rs, err := c.ReplicaSet(ctx, devcluster.SampleReplicaSet)
	if err := errors.Join(err, c.Client.List(ctx, &partitions)); err != nil {
		return nil, err
	}
	for _, kind := range []string{hwv1alpha1.ReplicaSetBucketAvailable, hwv1alpha1.ReplicaSetBackupCurrent} {
		if !meta.IsStatusConditionPresentAndEqual(rs.Status.Conditions, kind, want) {
			return nil, fmt.Errorf("%s is not %s: %v", kind, want, meta.FindStatusCondition(rs.Status.Conditions, kind))
		}
	}
	behind := slices.IndexFunc(partitions.Items, func(p hwv1alpha1.Partition) bool {
		return meta.IsStatusConditionFalse(p.Status.Conditions, hwv1alpha1.PartitionUploadsCurrent)
	})
	switch {
	case behind >= 0 && want == metav1.ConditionTrue:
		p := partitions.Items[behind]
		return nil, fmt.Errorf("the uploads of Partition %s are behind: %v", p.Name, meta.FindStatusCondition(p.Status.Conditions, hwv1alpha1.PartitionUploadsCurrent))
	case behind < 0 && want == metav1.ConditionFalse:
		return nil, errors.New("no Partition has UploadsCurrent=False")
	}
	return rs, nil
}
