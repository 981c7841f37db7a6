package quorum

import (
	"context"
	"fmt"
	"slices"
	"sync"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// conditionLog records every value of the SnapshotInstalling condition that a watch delivers.
type conditionLog struct {
	mu     sync.Mutex
	values []metav1.Condition
	err    error
}

func (l *conditionLog) add(object any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if rs, ok := object.(*hwv1alpha1.ReplicaSet); !ok {
		l.err = fmt.Errorf("the ReplicaSet watch delivered %v", object)
	} else if c := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetSnapshotInstalling); c != nil {
		l.values = append(l.values, *c)
	}
}

func (l *conditionLog) all() ([]metav1.Condition, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.values), l.err
}

// recordReports starts recording the condition and marks the existing events as old.
func (in *install) recordReports(ctx context.Context) {
	in.conditions, in.oldEvents = &conditionLog{}, map[string]bool{}
	for _, e := range in.Events(ctx, hwv1alpha1.EventSnapshotInstallStarted, hwv1alpha1.EventSnapshotInstalled, hwv1alpha1.EventSnapshotInstallFailed) {
		in.oldEvents[e.Name] = true
	}
	watch := fw.Must(in.Client.Watch(ctx, &hwv1alpha1.ReplicaSetList{}, client.InNamespace(in.Namespace)))
	DeferCleanup(watch.Stop)
	go func() {
		for event := range watch.ResultChan() {
			in.conditions.add(event.Object)
		}
	}()
}

// messages returns the messages of this install's events.
func (in *install) messages(ctx context.Context, reason string) (messages []string) {
	for _, e := range in.Events(ctx, reason) {
		if !in.oldEvents[e.Name] && fw.Mentions(e.Note, in.pod) {
			messages = append(messages, e.Note)
		}
	}
	return messages
}

// verifyReports compares the events and the status with the observed transfer.
func (in *install) verifyReports(ctx context.Context, want outcome) {
	sent := in.transfer().Last
	Eventually(ctx, func(g Gomega) {
		g.Expect(in.messages(ctx, hwv1alpha1.EventSnapshotInstallStarted)).To(HaveLen(1))
		g.Expect(in.messages(ctx, hwv1alpha1.EventSnapshotInstalled)).To(ConsistOf(And(fw.Mention(sent.Snapshot), fw.Mention(sent.Size))))
		g.Expect(in.ReplicaSet(ctx)).To(fw.HaveFalse(hwv1alpha1.ReplicaSetSnapshotInstalling).WithReason(hwv1alpha1.ReasonNoInstall))
		node := in.NodeStatus(ctx, in.id)
		g.Expect(node.SnapshotInstall).To(BeNil())
		g.Expect(node.Metadata).To(Equal(hwv1alpha1.MetadataCurrent))
		g.Expect(node.LastSnapshotInstall).To(HaveValue(And(HaveField("SnapshotID", sent.Snapshot), HaveField("Bytes", sent.Size))))
		in.verifyCondition(g, want)
	}).Within(fw.Seconds(90)).Should(Succeed())

	failures := in.messages(ctx, hwv1alpha1.EventSnapshotInstallFailed)
	if want.reportsFailure {
		Expect(failures).NotTo(BeEmpty())
	}
	if want.undisturbed {
		Expect(failures).To(BeEmpty())
	}
}

// verifyCondition checks that the condition turned True at most once. A fast install may end before it is reported.
func (in *install) verifyCondition(g Gomega, want outcome) {
	var messages []string
	installing, transitions := false, 0
	for _, c := range fw.Must(in.conditions.all()) {
		switch {
		case c.Status == metav1.ConditionTrue && c.Reason == hwv1alpha1.ReasonInstalling && fw.Mentions(c.Message, in.pod):
			if !installing {
				transitions++
			}
			installing, messages = true, append(messages, c.Message)
		case c.Status == metav1.ConditionFalse:
			installing = false
		}
	}
	g.Expect(installing).To(BeFalseBecause("the condition should return to False"))
	g.Expect(transitions).To(BeNumerically("<=", 1), "transitions to True")
	if want.undisturbed {
		g.Expect(transitions).To(Equal(1), "transitions to True")
	}
	if want.reportsProgress {
		g.Expect(messages).To(ContainElement(MatchRegexp(`\b[1-9]\d*%`)))
	}
}
