package partition

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
)

// addNew adds Partitions whose firstStatusPatience cannot expire during the test.
func (h *harness) addNew(indexes ...int32) {
	for _, index := range indexes {
		h.api.add(member(index, func(p *hwv1alpha1.Partition) { p.CreationTimestamp = metav1.NewTime(time.Now().Add(time.Hour)) }))
	}
}

func (h *harness) step(names ...string) {
	for _, name := range names {
		h.api.cached = len(h.api.revisions) - 1
		h.reconcile(name)
	}
}

func (h *harness) expectOrigin(want hwv1alpha1.Origin) {
	h.t.Helper()
	for _, p := range h.api.latest() {
		if p.Status.Origin != want || p.Status.TopicID == "" {
			h.t.Errorf("%s has origin %q and topic id %q, want origin %s", p.Name, p.Status.Origin, p.Status.TopicID, want)
		}
	}
}

func TestCreationTakesTwoWritesAndOneEventInAnyOrder(t *testing.T) {
	for _, order := range [][]int32{{0}, {0, 1, 2, 3}, {3, 2, 1, 0}, {2, 0, 3, 1}} {
		h := newHarness(t)
		h.addNew(order...)
		before := len(h.api.revisions)
		h.settle()
		if writes := len(h.api.revisions) - before; writes != 2*len(order) || len(h.api.events) != len(order) || len(h.cluster.Calls()) != 1 {
			t.Errorf("order %v: %d writes, %d events, requests %q", order, writes, len(h.api.events), h.cluster.Calls())
		}
		h.expectOrigin(hwv1alpha1.OriginCreated)
		for _, p := range h.api.latest() {
			if owned := p.Status.OwnedPartitions; p.Spec.Index == 0 && (owned == nil || int(*owned) != len(order)) {
				t.Errorf("order %v: %s has ownedPartitions %v", order, p.Name, owned)
			}
		}
	}
}

func TestIntentSurvivesACrashAfterTheRequest(t *testing.T) {
	h := newHarness(t)
	h.addNew(0, 1)
	h.step("t-0", "t-1")
	h.api.beforeRequest = func() error { return errCrash }
	h.step("t-0")
	if !h.topicExists() || !ownership.Unreported(&h.api.latest()[0]) {
		t.Fatal("want a topic that no status records")
	}
	h.api.beforeRequest = func() error { return nil }
	h.cluster.StartOperator(h.settle) // The first status is written without metadata.
	h.settle()
	h.expectOrigin(hwv1alpha1.OriginCreated)
}

func TestCopiedIntentAdopts(t *testing.T) {
	h := newHarness(t)
	h.cluster.MakeTopic(cluster.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 3})
	h.api.add(member(0, func(p *hwv1alpha1.Partition) {
		p.Annotations, p.Finalizers = map[string]string{ownership.IntentAnnotation: "uid-of-the-original"}, []string{finalizer}
	}))
	h.settle()
	h.expectOrigin(hwv1alpha1.OriginAdopted)
}

func TestClearedStatusDoesNotClaimAnotherClientsTopic(t *testing.T) {
	foreign := cluster.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 3}
	for name, arrange := range map[string]func(*harness){
		"recreated": func(h *harness) {
			h.settle()
			h.cluster.RemoveTopic(h.cluster.TopicID("t"))
		},
		"created after a rejection": func(h *harness) {
			h.cluster.Refuse(&cluster.RefusedError{Code: kerr.PolicyViolation})
			h.settle()
			h.cluster.Refuse(nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			h.api.add(withSpec(t, 0, "deletionPolicy: Delete"))
			arrange(h)
			h.cluster.MakeTopic(foreign)
			h.settle()
			h.api.edit("t-0", func(p *hwv1alpha1.Partition) { p.Status = hwv1alpha1.PartitionStatus{} })
			h.settle()
			h.expectOrigin(hwv1alpha1.OriginAdopted)
			h.remove("t-0")
			if h.settle(); !h.topicExists() {
				t.Error("the topic was deleted")
			}
		})
	}
}

func TestFailedCreationIsReportedOnEveryPartition(t *testing.T) {
	for _, err := range []error{&cluster.RefusedError{Code: kerr.PolicyViolation}, errors.New("timeout")} {
		h := newHarness(t)
		h.cluster.Refuse(err)
		h.addNew(1, 0)
		h.settle()
		if slices.ContainsFunc(h.api.latest(), func(p hwv1alpha1.Partition) bool { return ownership.Unreported(&p) }) {
			t.Errorf("%v: a Partition has no status", err)
		}
	}
}

func TestFirstStatusWaitsOnlyForALimitedTime(t *testing.T) {
	h := newHarness(t)
	h.addNew(0, 1)
	h.step("t-0", "t-0") // t-1 never records its intent.
	if !ownership.Unreported(&h.api.latest()[0]) {
		t.Fatal("the status did not wait")
	}
	h.api.edit("t-0", func(p *hwv1alpha1.Partition) { p.CreationTimestamp.Time = time.Now().Add(-2 * firstStatusPatience) })
	if h.step("t-0"); ownership.Unreported(&h.api.latest()[0]) {
		t.Error("the status still waits")
	}
}

func TestEachArrivalExtendsTheWaitOfItsTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a arrivals
		first, second, settled := member(0, nil), member(1, nil), 0
		other := member(0, func(p *hwv1alpha1.Partition) { p.Spec.Topic = "other" })
		for _, p := range []*hwv1alpha1.Partition{&first, &second} {
			a.note(p, func() { settled++ })
			synctest.Sleep(forSiblings * 3 / 4)
		}
		if !a.pending(&first) || a.pending(&other) {
			t.Errorf("the topic waits: %t, another one: %t", a.pending(&first), a.pending(&other))
		}
		synctest.Sleep(forSiblings / 2)
		if len(a.timers) > 0 || settled != 1 {
			t.Errorf("after the wait: %d timers, settled %d times", len(a.timers), settled)
		}
	})
}
