package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/workload"
)

// apply brings the samples up and starts to write.
func (d *demo) apply(ctx context.Context) error {
	program.Logf("kubectl apply -f %s: 3 voters, 3 brokers, 1 Partition with 3 replicas", d.samples)
	if _, err := d.Kubectl(ctx, "apply", "-f", d.samples); err != nil {
		return err
	}
	if err := d.waitReplicaSet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, 120*time.Second); err != nil {
		return err
	}
	for _, condition := range []string{hwv1alpha1.PartitionReady, hwv1alpha1.PartitionInSync, hwv1alpha1.PartitionMinISRSatisfied} {
		if err := d.waitPartition(ctx, condition, metav1.ConditionTrue, 60*time.Second); err != nil {
			return err
		}
	}
	if err := d.logIn(ctx); err != nil {
		return err
	}
	var err error
	program.Logf("a franz-go producer (acks=all, idempotent) writes numbered records to %s", strings.Join(d.seeds, ","))
	d.producer, err = workload.Start(d.seeds, partition, 20*time.Millisecond, d.login...)
	if err != nil {
		return err
	}
	return d.waitAcks(ctx, 50)
}

// logIn shows that the defaults admit no anonymous client, and reads the credentials that the operator has generated.
func (d *demo) logIn(ctx context.Context) error {
	rs, err := d.ReplicaSet(ctx, replicaSet)
	if err != nil {
		return err
	}
	if err := d.waitReplicaSet(ctx, hwv1alpha1.ReplicaSetSecured, metav1.ConditionTrue, time.Minute); err != nil {
		return err
	}
	if d.seeds, err = d.Bootstrap(ctx, replicaSet); err != nil {
		return err
	}
	if d.login, err = d.Login(ctx, rs, rs.AdminUserName()); err != nil {
		return err
	}
	err = d.wait(ctx, 30*time.Second, "User "+rs.AdminUserName()+" logs in", func(ctx context.Context) (string, error) {
		_, err := workload.Addresses(ctx, d.seeds, d.login...)
		return "TLS and SCRAM-SHA-512, with the generated Secret", err
	})
	if err != nil {
		return err
	}
	if _, err := workload.Addresses(ctx, d.seeds, kgo.RequestRetries(0)); err == nil {
		return errors.New("a client without credentials was served")
	}
	program.Logf("  a client without credentials is rejected")
	return nil
}

// cutFollower cuts one follower from the leader while its heartbeats go on.
func (d *demo) cutFollower(ctx context.Context) error {
	p, err := d.Partition(ctx, partition)
	if err != nil {
		return err
	}
	leader, follower := p.Status.Leader, otherThan(p.Status.ISR, *p.Status.Leader)[0]
	program.Logf("cut the link of follower %d to leader %d; its heartbeats to the controller continue", follower, *leader)
	if _, err := d.Dev(ctx, "fault", "cut", pod(follower), pod(*leader), "INTERNAL"); err != nil {
		return err
	}
	if err := d.waitPartition(ctx, hwv1alpha1.PartitionInSync, metav1.ConditionFalse, 30*time.Second); err != nil {
		return err
	}
	// The status can show the committed ISR before the leader has reported the reason.
	err = d.Eventually(ctx, 5*time.Second, func(ctx context.Context) (err error) {
		if p, err = d.Partition(ctx, partition); err != nil {
			return err
		}
		if reason := meta.FindStatusCondition(p.Status.Conditions, hwv1alpha1.PartitionInSync).Reason; reason != hwv1alpha1.ReasonLagTimeExceeded {
			return fmt.Errorf("InSync is False for reason %s, want %s", reason, hwv1alpha1.ReasonLagTimeExceeded)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if slices.Contains(p.Status.ISR, follower) || len(p.Status.ISR) != 2 {
		return fmt.Errorf("ISR is %v after replica %d left it", p.Status.ISR, follower)
	}
	if err := d.waitEvent(ctx, hwv1alpha1.EventISRShrunk, fmt.Sprintf("%d left, %s", follower, hwv1alpha1.ReasonLagTimeExceeded)); err != nil {
		return err
	}
	rs, err := d.ReplicaSet(ctx, replicaSet)
	if err != nil {
		return err
	}
	for _, n := range rs.Status.Nodes {
		if n.ID == follower && n.State != hwv1alpha1.NodeUnfenced {
			return fmt.Errorf("node %d is %s; only its link to the leader was cut", follower, n.State)
		}
	}
	program.Logf("heal the link")
	if _, err := d.Dev(ctx, "fault", "heal", pod(follower), pod(*leader), "INTERNAL"); err != nil {
		return err
	}
	if err := d.waitPartition(ctx, hwv1alpha1.PartitionInSync, metav1.ConditionTrue, 30*time.Second); err != nil {
		return err
	}
	return d.waitEvent(ctx, hwv1alpha1.EventISRExpanded, fmt.Sprintf("%d joined", follower))
}

// pauseDataNodes stops the two followers' processes.
func (d *demo) pauseDataNodes(ctx context.Context) error {
	p, err := d.Partition(ctx, partition)
	if err != nil {
		return err
	}
	followers := otherThan(p.Status.Assignment, *p.Status.Leader)
	// Asked now: a client that is given the address of a stopped node waits for it.
	addresses, err := workload.Addresses(ctx, d.seeds, d.login...)
	if err != nil {
		return err
	}
	program.Logf("pause brokers %v (SIGSTOP): the controller fences them", followers)
	if err := d.signal(ctx, "pause", followers...); err != nil {
		return err
	}
	if err := d.waitPartition(ctx, hwv1alpha1.PartitionMinISRSatisfied, metav1.ConditionFalse, 30*time.Second); err != nil {
		return err
	}
	if err := d.waitEvent(ctx, hwv1alpha1.EventUnderMinISR, ""); err != nil {
		return err
	}
	for _, id := range followers {
		if err := d.waitEvent(ctx, hwv1alpha1.EventNodeFenced, fmt.Sprintf("node %d", id)); err != nil {
			return err
		}
	}
	err = d.wait(ctx, 30*time.Second, "a write is rejected", func(ctx context.Context) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, wait.Scaled(5*time.Second))
		defer cancel()
		err := workload.Probe(ctx, []string{addresses[*p.Status.Leader]}, partition, d.login...)
		switch {
		case err == nil:
			return "", errors.New("the write was accepted, want NOT_ENOUGH_REPLICAS")
		case !errors.Is(err, kerr.NotEnoughReplicas):
			return "", fmt.Errorf("want NOT_ENOUGH_REPLICAS, got: %w", err)
		}
		return err.Error(), nil
	})
	if err != nil {
		return err
	}
	program.Logf("resume the brokers (SIGCONT)")
	if err := d.signal(ctx, "resume", followers...); err != nil {
		return err
	}
	for _, condition := range []string{hwv1alpha1.PartitionMinISRSatisfied, hwv1alpha1.PartitionInSync} {
		if err := d.waitPartition(ctx, condition, metav1.ConditionTrue, 60*time.Second); err != nil {
			return err
		}
	}
	return d.waitEvent(ctx, hwv1alpha1.EventMinISRRestored, "")
}

// killLeader kills the leader's pod.
func (d *demo) killLeader(ctx context.Context) error {
	before, err := d.Partition(ctx, partition)
	if err != nil {
		return err
	}
	program.Logf("kill the pod of leader %d (SIGKILL)", *before.Status.Leader)
	if err := d.signal(ctx, "kill", *before.Status.Leader); err != nil {
		return err
	}
	err = d.wait(ctx, 30*time.Second, "another leader", func(ctx context.Context) (string, error) {
		now, err := d.Partition(ctx, partition)
		if err != nil {
			return "", err
		}
		leader, epoch := *now.Status.Leader, *now.Status.LeaderEpoch
		if leader < 0 || leader == *before.Status.Leader || epoch <= *before.Status.LeaderEpoch {
			return "", fmt.Errorf("leader %d in epoch %d, was %d in epoch %d", leader, epoch, *before.Status.Leader, *before.Status.LeaderEpoch)
		}
		if !slices.Contains(before.Status.ISR, leader) {
			return "", fmt.Errorf("leader %d was not in the ISR %v", leader, before.Status.ISR)
		}
		return fmt.Sprintf("in-sync broker %d is leader in epoch %d (previously %d)", leader, epoch, *before.Status.LeaderEpoch), nil
	})
	if err != nil {
		return err
	}
	if err := d.waitEvent(ctx, hwv1alpha1.EventLeaderElected, ""); err != nil {
		return err
	}
	program.Logf("the kubelet restarts the killed pod")
	if err := d.waitPartition(ctx, hwv1alpha1.PartitionInSync, metav1.ConditionTrue, 90*time.Second); err != nil {
		return err
	}
	return d.waitAcks(ctx, 50)
}

// pauseVoters stops two of three voters, the leader among them.
func (d *demo) pauseVoters(ctx context.Context) error {
	var rs *hwv1alpha1.ReplicaSet
	err := d.Eventually(ctx, 30*time.Second, func(ctx context.Context) (err error) {
		if rs, err = d.ReplicaSet(ctx, replicaSet); err == nil && rs.Status.Quorum.LeaderID < 0 {
			return errors.New("the quorum has no leader")
		}
		return err
	})
	if err != nil {
		return err
	}
	leader := rs.Status.Quorum.LeaderID
	stopped := []int32{leader, otherThan(rs.Status.Quorum.Voters, leader)[0]}
	program.Logf("pause voters %v (SIGSTOP), including leader %d: the quorum has no majority", stopped, leader)
	if err := d.signal(ctx, "pause", stopped...); err != nil {
		return err
	}
	if err := d.waitReplicaSet(ctx, hwv1alpha1.ReplicaSetQuorumAvailable, metav1.ConditionFalse, 30*time.Second); err != nil {
		return err
	}
	program.Logf("writes continue without a quorum: partitions keep their leaders")
	if err := d.waitAcks(ctx, 100); err != nil {
		return err
	}
	program.Logf("resume the voters (SIGCONT)")
	if err := d.signal(ctx, "resume", stopped...); err != nil {
		return err
	}
	if err := d.waitReplicaSet(ctx, hwv1alpha1.ReplicaSetQuorumAvailable, metav1.ConditionTrue, 60*time.Second); err != nil {
		return err
	}
	if err := d.waitReplicaSet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, 60*time.Second); err != nil {
		return err
	}
	return d.waitPartition(ctx, hwv1alpha1.PartitionInSync, metav1.ConditionTrue, 60*time.Second)
}

// readBack ends the writing and compares what is there with what was acknowledged.
func (d *demo) readBack(ctx context.Context) error {
	program.Logf("stop writing and read everything back")
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(90*time.Second))
	defer cancel()
	if err := d.producer.Stop(ctx); err != nil {
		return err
	}
	report, err := d.producer.VerifyWith(ctx, d.client()...)
	if err != nil {
		return err
	}
	if err := errors.Join(report.Err(), report.Failed); err != nil {
		return err
	}
	d.stored = report.Records
	program.Logf("  %s: every acknowledged record was read once and in order", report)
	return nil
}

// checkEvents leaves the events as kubectl gives them, and asks for each kind that must have been seen.
func (d *demo) checkEvents(ctx context.Context) error {
	raw, err := d.Kubectl(ctx, "get", "events.events.k8s.io", "--sort-by=.metadata.creationTimestamp", "-o", "json")
	if err != nil {
		return err
	}
	if err := os.WriteFile(d.events, raw, 0o644); err != nil {
		return err
	}
	for _, reason := range []string{
		hwv1alpha1.EventISRShrunk, hwv1alpha1.EventISRExpanded, hwv1alpha1.EventUnderMinISR, hwv1alpha1.EventMinISRRestored,
		hwv1alpha1.EventLeaderElected, hwv1alpha1.EventNodeFenced, hwv1alpha1.EventNodeUnfenced, hwv1alpha1.EventQuorumLeaderChanged,
	} {
		if err := d.waitEvent(ctx, reason, ""); err != nil {
			return err
		}
	}
	return nil
}
