package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/test/devcluster"
)

// The nodes that hold data, and the voters.
var dataNodes, voterNodes = []int32{0, 1, 2, 3}, []int32{1000, 1001, 1002}

// voterAddresses are those of the voters that run.
func (p *proof) voterAddresses(ctx context.Context) (addresses []string) {
	for _, id := range voterNodes {
		if address, err := p.remote.PodAddress(ctx, devcluster.Namespace, devcluster.SamplePod(id), "controller"); err == nil {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// create makes a Partition on the nodes and waits until it is there.
func (p *proof) create(ctx context.Context, name string, replicas ...int32) error {
	err := p.Client.Create(ctx, &hwv1alpha1.Partition{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: devcluster.Namespace},
		Spec: hwv1alpha1.PartitionSpec{
			ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Name: devcluster.SampleReplicaSet}, Assignment: replicas,
		},
	})
	if err != nil {
		return err
	}
	return p.Eventually(ctx, 60*time.Second, func(ctx context.Context) error {
		now, err := p.Partition(ctx, name)
		if err == nil && (len(now.Status.ISR) != len(replicas) || !meta.IsStatusConditionTrue(now.Status.Conditions, hwv1alpha1.PartitionReady)) {
			err = fmt.Errorf("partition %s is %+v", name, now.Status)
		}
		return err
	})
}

// fillIdle writes what the idle partition holds.
func (p *proof) fillIdle(ctx context.Context, seeds []string) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer cl.Close()
	for i := range idleRecords {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: idle, Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

// edit changes the spec of a Partition, and returns the object of before.
func (p *proof) edit(ctx context.Context, name string, change func(*hwv1alpha1.PartitionSpec)) (before *hwv1alpha1.Partition, err error) {
	err = p.Eventually(ctx, 30*time.Second, func(ctx context.Context) error {
		now, err := p.Partition(ctx, name)
		if err != nil {
			return err
		}
		before = now.DeepCopy()
		change(&now.Spec)
		return p.Client.Update(ctx, now)
	})
	return before, err
}

// move changes the assignment, does something meanwhile, and sees to the end of it: what is committed, what the object
// tells, its events, and the disks.
func (p *proof) move(ctx context.Context, name string, replicas []int32, meanwhile func(context.Context) error) error {
	began := time.Now()
	before, err := p.edit(ctx, name, func(s *hwv1alpha1.PartitionSpec) { s.Assignment = replicas })
	if err != nil {
		return err
	}
	if meanwhile != nil {
		if err := meanwhile(ctx); err != nil {
			return err
		}
	}
	if err := p.settled(ctx, name, replicas, hwv1alpha1.ReasonReassigned); err != nil {
		return err
	}
	p.moves++
	if err := p.told(ctx, before, replicas, hwv1alpha1.EventReassignmentCompleted); err != nil {
		return err
	}
	p.Say("  %v -> %v after %.1f s", before.Status.Assignment, replicas, time.Since(began).Seconds())
	return nil
}

// settled waits until the partition is on the nodes and no others, by its object and by their disks.
func (p *proof) settled(ctx context.Context, name string, replicas []int32, reason string) error {
	return p.Eventually(ctx, 60*time.Second, func(ctx context.Context) error {
		if _, err := p.watch.look(); err != nil {
			return err
		}
		now, err := p.Partition(ctx, name)
		if err != nil {
			return err
		}
		s, c := now.Status, meta.FindStatusCondition(now.Status.Conditions, hwv1alpha1.PartitionReassigning)
		switch {
		case c == nil || c.ObservedGeneration != now.Generation || s.ObservedGeneration != now.Generation:
			return errors.New("the object does not speak of its newest generation")
		case c.Status != metav1.ConditionFalse || c.Reason != reason:
			return fmt.Errorf("condition Reassigning is %s, %s: %s", c.Status, c.Reason, c.Message)
		case !slices.Equal(s.Assignment, replicas) || !slices.Equal(sorted(s.ISR), sorted(replicas)) || len(s.Adding)+len(s.Removing) > 0:
			return fmt.Errorf("assignment %v, in sync %v, adding %v, removing %v", s.Assignment, s.ISR, s.Adding, s.Removing)
		case len(s.PendingDeletion) > 0:
			return fmt.Errorf("copies that are to be deleted: %v", s.PendingDeletion)
		}
		return p.disks(ctx, name, replicas)
	})
}

// disks looks for the partition's directories on the nodes' volumes.
func (p *proof) disks(ctx context.Context, topic string, replicas []int32) error {
	for _, id := range dataNodes {
		volume, err := p.ClaimDir(ctx, devcluster.SamplePod(id))
		if err != nil {
			return err
		}
		var found []string
		err = filepath.WalkDir(volume, func(path string, d fs.DirEntry, err error) error {
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			if d != nil && d.IsDir() && strings.HasPrefix(d.Name(), topic+"-0") {
				found = append(found, filepath.Base(path))
				return fs.SkipDir
			}
			return nil
		})
		if err != nil {
			return err
		}
		if wanted := slices.Contains(replicas, id); wanted && !slices.Equal(found, []string{topic + "-0"}) || !wanted && len(found) > 0 {
			return fmt.Errorf("node %d has %q on its disk", id, found)
		}
	}
	return nil
}

// told sees whether the events of a move came once each and in order: it started, it ended, and then each copy that was
// to go went.
func (p *proof) told(ctx context.Context, before *hwv1alpha1.Partition, replicas []int32, end string) error {
	var list eventsv1.EventList
	if err := p.Client.List(ctx, &list, client.InNamespace(devcluster.Namespace)); err != nil {
		return err
	}
	slices.SortFunc(list.Items, func(a, b eventsv1.Event) int { return a.EventTime.Compare(b.EventTime.Time) })
	var order []string
	for _, e := range list.Items {
		if e.Regarding.Name != before.Name || p.known[e.Name] {
			continue
		}
		p.known[e.Name] = true
		switch e.Reason {
		case hwv1alpha1.EventReassignmentStarted, hwv1alpha1.EventReassignmentCompleted, hwv1alpha1.EventReassignmentCancelled, hwv1alpha1.EventReplicaRemoved:
			order = append(order, e.Reason)
		}
	}
	want := []string{hwv1alpha1.EventReassignmentStarted, end}
	for _, id := range before.Status.Assignment {
		if !slices.Contains(replicas, id) {
			want = append(want, hwv1alpha1.EventReplicaRemoved)
			p.left++
		}
	}
	if end == hwv1alpha1.EventReassignmentCancelled {
		want = append(want, hwv1alpha1.EventReplicaRemoved) // of the one that was being added
		p.left++
	}
	if !slices.Equal(order, want) {
		return fmt.Errorf("events %v, want %v", order, want)
	}
	return nil
}

// setFetchLinks cuts or heals the links by which nodes fetch from leaders.
func (p *proof) setFetchLinks(ctx context.Context, action string, nodes ...int32) error {
	for _, id := range nodes {
		if err := p.remote.Fault(ctx, localkube.FaultRequest{Action: action, From: devcluster.SamplePod(id), To: "*", Listener: "INTERNAL"}); err != nil {
			return err
		}
	}
	return nil
}

// cancel begins to move the busy partition to a node that gets no bytes, and takes that back.
func (p *proof) cancel(ctx context.Context) error {
	if err := p.setFetchLinks(ctx, "cut", 3); err != nil {
		return err
	}
	defer func() { _ = p.setFetchLinks(context.WithoutCancel(ctx), "heal", 3) }()
	state := p.watch.partition(busy)
	original := int32s(state.Replicas)
	before, err := p.edit(ctx, busy, func(s *hwv1alpha1.PartitionSpec) { s.Assignment = []int32{original[0], 3} })
	if err != nil {
		return err
	}
	err = p.Eventually(ctx, 30*time.Second, func(ctx context.Context) error {
		now, err := p.Partition(ctx, busy)
		if err != nil {
			return err
		}
		c := meta.FindStatusCondition(now.Status.Conditions, hwv1alpha1.PartitionReassigning)
		if c == nil || c.Status != metav1.ConditionTrue || !slices.Equal(now.Status.Adding, []int32{3}) || !slices.Equal(now.Status.Removing, original[1:]) {
			return fmt.Errorf("adding %v, removing %v, condition %+v", now.Status.Adding, now.Status.Removing, c)
		}
		if !meta.IsStatusConditionTrue(now.Status.Conditions, hwv1alpha1.PartitionInSync) {
			return errors.New("a replica that is being added is missed")
		}
		return nil
	})
	if err != nil {
		return err
	}
	if _, err := p.edit(ctx, busy, func(s *hwv1alpha1.PartitionSpec) { s.Assignment = original }); err != nil {
		return err
	}
	if err := p.settled(ctx, busy, original, hwv1alpha1.ReasonCancelled); err != nil {
		return err
	}
	p.cancels++
	return p.told(ctx, before, original, hwv1alpha1.EventReassignmentCancelled)
}

// refactor changes the replication factor; the nodes are the operator's choice.
func (p *proof) refactor(ctx context.Context, factor int32) error {
	before, err := p.edit(ctx, devcluster.SamplePartition, func(s *hwv1alpha1.PartitionSpec) { s.ReplicationFactor = &factor })
	if err != nil {
		return err
	}
	var replicas []int32
	err = p.Eventually(ctx, 60*time.Second, func(context.Context) error {
		now := p.watch.partition(devcluster.SamplePartition)
		if replicas = int32s(now.Replicas); now.Reassigning() || len(replicas) != int(factor) {
			return fmt.Errorf("committed is %s", show(&now))
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := p.settled(ctx, devcluster.SamplePartition, replicas, hwv1alpha1.ReasonReassigned); err != nil {
		return err
	}
	p.moves++
	p.Say("  %v -> %v", before.Status.Assignment, replicas)
	return p.told(ctx, before, replicas, hwv1alpha1.EventReassignmentCompleted)
}

func sorted(ids []int32) []int32 { return slices.Sorted(slices.Values(ids)) }

func without(ids, drop []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(drop, id) })
}
