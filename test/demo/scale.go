package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/test/internal/snapshottap"
)

// newBroker joins the 3 brokers of the sample.
//
// Its snapshot install and the reassignment to it take milliseconds, so their conditions might never be True. The demo
// holds each transfer until it has seen the condition.
const newBroker = 3

func (d *demo) patch(ctx context.Context, object, spec string) error {
	_, err := d.Kubectl(ctx, "patch", object, "--type=merge", "-p", `{"spec": `+spec+`}`)
	return err
}

// trimMetadataLog returns the voters' pods once none of them has the start of the metadata log.
func (d *demo) trimMetadataLog(ctx context.Context) (voters []string, _ error) {
	program.Logf("take a metadata snapshot every second, and keep only the last 2")
	const spec = `{"quorum": {"snapshots": {"maxInterval": "1s", "retention": {"size": "1Ki"}}}}`
	if err := d.patch(ctx, "hwrs/"+replicaSet, spec); err != nil {
		return nil, err
	}
	rs, err := d.ReplicaSet(ctx, replicaSet)
	if err != nil {
		return nil, err
	}
	for _, id := range rs.Status.Quorum.Voters {
		voters = append(voters, pod(id))
	}
	return voters, d.wait(ctx, time.Minute, "the voters delete old metadata", func(ctx context.Context) (string, error) {
		var starts []float64
		for _, voter := range voters {
			start, err := d.Metric(ctx, voter, "highwater_metadata_log_start_offset")
			if err != nil {
				return "", err
			}
			if start == 0 {
				return "", fmt.Errorf("the log of %s still starts at offset 0", voter)
			}
			starts = append(starts, start)
		}
		return fmt.Sprintf("their logs start at the offsets %.0f", starts), nil
	})
}

// installSnapshot adds a broker, which can get the metadata only from a snapshot.
func (d *demo) installSnapshot(ctx context.Context) (err error) {
	const installing = hwv1alpha1.ReplicaSetSnapshotInstalling
	voters, err := d.trimMetadataLog(ctx)
	if err != nil {
		return err
	}
	program.Logf("add broker %d, and hold its download of the snapshot", newBroker)
	tap, err := snapshottap.New(ctx, d.Cluster, pod(newBroker), voters)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, tap.Close()) }()
	tap.Await(0, true)
	// With the default retention and no rebalance, no second install or reassignment follows.
	spec := fmt.Sprintf(`{"replicas": %d, "quorum": {"snapshots": null}, "rebalance": null}`, newBroker+1)
	if err := d.patch(ctx, "hwrs/"+replicaSet, spec); err != nil {
		return err
	}
	if err := d.waitReplicaSet(ctx, installing, metav1.ConditionTrue, time.Minute); err != nil {
		return err
	}
	if err := d.waitEvent(ctx, hwv1alpha1.EventSnapshotInstallStarted, pod(newBroker)); err != nil {
		return err
	}
	program.Logf("release the download")
	tap.Open()
	if err := d.waitReplicaSet(ctx, installing, metav1.ConditionFalse, time.Minute); err != nil {
		return err
	}
	if err := d.waitEvent(ctx, hwv1alpha1.EventSnapshotInstalled, pod(newBroker)); err != nil {
		return err
	}
	return d.waitEvent(ctx, hwv1alpha1.EventNodeUnfenced, pod(newBroker))
}

// reassign replaces the leader's replica with one on the new broker, from which the later steps then read.
func (d *demo) reassign(ctx context.Context) error {
	p, err := d.Partition(ctx, partition)
	if err != nil {
		return err
	}
	target := append([]int32{newBroker}, otherThan(p.Status.Assignment, *p.Status.Leader)[:2]...)
	program.Logf("reassign the partition from brokers %v to %v, and hold the copy", p.Status.Assignment, target)
	if _, err := d.Dev(ctx, "fault", "cut", pod(newBroker), "*", "INTERNAL"); err != nil {
		return err
	}
	spec := fmt.Sprintf(`{"replicationFactor": null, "assignment": [%d, %d, %d]}`, target[0], target[1], target[2])
	if err := d.patch(ctx, "hwp/"+partition, spec); err != nil {
		return err
	}
	if err := d.waitPartition(ctx, hwv1alpha1.PartitionReassigning, metav1.ConditionTrue, time.Minute); err != nil {
		return err
	}
	if err := d.waitEvent(ctx, hwv1alpha1.EventReassignmentStarted, ""); err != nil {
		return err
	}
	program.Logf("release the copy")
	if _, err := d.Dev(ctx, "fault", "heal", pod(newBroker), "*", "INTERNAL"); err != nil {
		return err
	}
	if err := d.waitPartition(ctx, hwv1alpha1.PartitionReassigning, metav1.ConditionFalse, time.Minute); err != nil {
		return err
	}
	if err := d.waitEvent(ctx, hwv1alpha1.EventReassignmentCompleted, ""); err != nil {
		return err
	}
	if p, err = d.Partition(ctx, partition); err != nil {
		return err
	}
	if !slices.Equal(p.Status.Assignment, target) {
		return fmt.Errorf("the assignment is %v, want %v", p.Status.Assignment, target)
	}
	return d.waitAcks(ctx, 50)
}
