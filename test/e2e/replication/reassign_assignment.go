package replication

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// assign starts a reassignment and returns the Partition as it was before.
func (f *reassignFixture) assign(ctx context.Context, name string, target []int32) *hwv1alpha1.Partition {
	By(fmt.Sprintf("assigning %s to %v", name, target))
	return f.EditPartition(ctx, name, func(s *hwv1alpha1.PartitionSpec) { s.Assignment = target })
}

// replicas returns the committed assignment.
func (f *reassignFixture) replicas(topic string) []int32 {
	return ident.Int32s(f.watch.partition(topic).Replicas)
}

func (f *reassignFixture) awaitCommitted(ctx context.Context, topic string, matches func(metadata.Partition) bool) {
	GinkgoHelper()
	Eventually(ctx, f.watch.partition).WithArguments(topic).Should(Satisfy(matches))
}

func (f *reassignFixture) expectCompleted(ctx context.Context, before *hwv1alpha1.Partition, target []int32) {
	f.awaitSettled(ctx, before.Name, target, hwv1alpha1.ReasonReassigned)
	f.expectEvents(ctx, before.Name, hwv1alpha1.EventReassignmentCompleted, len(fw.Without(before.Status.Assignment, target...)))
	f.count.completed++
}

// cancel starts a reassignment to a broker that cannot fetch, and reverts it.
func (f *reassignFixture) cancel(ctx context.Context) {
	const added int32 = 3
	original := f.replicas(busy)
	f.Local.CutReplication(ctx, added, "*")
	f.assign(ctx, busy, []int32{original[0], added})
	Eventually(ctx, f.Partition).WithArguments(busy).Within(fw.Seconds(30)).Should(And(
		fw.HaveTrue(hwv1alpha1.PartitionReassigning), fw.HaveTrue(hwv1alpha1.PartitionInSync),
		HaveField("Status.Adding", []int32{added}), HaveField("Status.Removing", original[1:])))

	f.assign(ctx, busy, original)
	f.awaitSettled(ctx, busy, original, hwv1alpha1.ReasonCancelled)
	f.expectEvents(ctx, busy, hwv1alpha1.EventReassignmentCancelled, 1)
	f.Local.HealReplication(ctx, added, "*")
	f.count.cancelled++
}

// awaitSettled waits until both the status and the brokers' volumes show exactly the target replicas.
func (f *reassignFixture) awaitSettled(ctx context.Context, name string, target []int32, reason string) {
	Eventually(ctx, func(g Gomega) {
		fw.Must(f.watch.look()) // a violated invariant fails immediately
		p := f.Partition(ctx, name)
		g.Expect(p).To(fw.HaveFalse(hwv1alpha1.PartitionReassigning).WithReason(reason))
		g.Expect(p.Status).To(And(
			HaveField("ObservedGeneration", p.Generation), HaveField("Assignment", target), HaveField("ISR", ConsistOf(target)),
			HaveField("Adding", BeEmpty()), HaveField("Removing", BeEmpty()), HaveField("PendingDeletion", BeEmpty())))
		for _, id := range target {
			g.Expect(f.directories(ctx, id, name)).To(ConsistOf(name+"-0"), "broker %d", id)
		}
		for _, id := range fw.Without(brokers, target...) {
			g.Expect(f.directories(ctx, id, name)).To(BeEmpty(), "broker %d", id)
		}
	}).Should(Succeed())
}

// directories lists a partition's directories on a broker, including those renamed for deletion.
func (f *reassignFixture) directories(ctx context.Context, id int32, topic string) (names []string, err error) {
	volume, err := f.Local.Pods.ClaimDir(ctx, fw.PodName(id))
	if err != nil {
		return nil, err
	}
	err = filepath.WalkDir(volume, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if entry != nil && entry.IsDir() && strings.HasPrefix(entry.Name(), topic+"-0") {
			names = append(names, entry.Name())
			return fs.SkipDir
		}
		return nil
	})
	return names, err
}

// expectEvents checks the events since the last call: the start, the outcome, then one per removed replica.
func (f *reassignFixture) expectEvents(ctx context.Context, name, outcome string, removed int) {
	var reasons []string
	for _, e := range f.Events(ctx, hwv1alpha1.EventReassignmentStarted, hwv1alpha1.EventReassignmentCompleted,
		hwv1alpha1.EventReassignmentCancelled, hwv1alpha1.EventReplicaRemoved) {
		if e.Regarding.Name == name && !f.checkedEvents[e.Name] {
			f.checkedEvents[e.Name] = true
			reasons = append(reasons, e.Reason)
		}
	}
	removals := slices.Repeat([]string{hwv1alpha1.EventReplicaRemoved}, removed)
	Expect(reasons).To(Equal(append([]string{hwv1alpha1.EventReassignmentStarted, outcome}, removals...)))
	f.count.removedReplicas += removed
}
