package partition

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
)

// Users edit, create and delete Partitions between any two API requests of the operator, whose cache lags and which
// crashes at random. The topic must never be deleted while a Partition remains or has Retain, or after one was
// finalized with Retain. If Retain never appears and no Partition is added, it must be deleted.
func TestRetainWinsInAnyOrder(t *testing.T) {
	seeds := 1000
	if testing.Short() {
		seeds = 200
	}
	deleted := 0
	for seed := range uint64(seeds) {
		if runDeletionHistory(t, seed) {
			deleted++
		}
	}
	t.Logf("%d of %d histories deleted the topic", deleted, seeds)
	if deleted < seeds/10 || deleted > seeds*9/10 {
		t.Error("the histories don't exercise both outcomes")
	}
}

func wantsRetain(p *hwv1alpha1.Partition) bool {
	if p.Spec.DeletionPolicy == nil {
		return p.Spec.Index == 0
	}
	return *p.Spec.DeletionPolicy == hwv1alpha1.DeletionRetain
}

func runDeletionHistory(t *testing.T, seed uint64) (deleted bool) {
	h, random := newHarness(t), rand.New(rand.NewPCG(seed, 0))
	policies := []*hwv1alpha1.DeletionPolicy{ptr(hwv1alpha1.DeletionDelete), nil, ptr(hwv1alpha1.DeletionRetain)}
	var names []string
	create := func(index int32, policy *hwv1alpha1.DeletionPolicy) {
		name := fmt.Sprint("p", len(names))
		names = append(names, name)
		h.api.add(member(index, func(p *hwv1alpha1.Partition) { p.Name, p.UID, p.Spec.DeletionPolicy = name, types.UID(name), policy }))
	}
	anyName := func() string { return names[random.IntN(len(names))] }
	create(0, policies[0])
	for index := range random.Int32N(3) {
		create(index+1, policies[random.IntN(2)])
	}
	mustDelete := random.IntN(4) > 0 // The other histories race with the topic's creation.
	if mustDelete {
		h.settle()
	}

	retained, existed := false, h.topicExists()
	h.api.onFinalized = func(p *hwv1alpha1.Partition) { retained = retained || wantsRetain(p) && h.topicExists() }
	check := func() {
		justDeleted := existed && !h.topicExists()
		existed, deleted = h.topicExists(), deleted || justDeleted
		if justDeleted && retained {
			t.Fatalf("seed %d: topic deleted after a Partition was finalized with Retain", seed)
		}
		for _, p := range h.api.latest() {
			mustDelete = mustDelete && !wantsRetain(&p)
			if justDeleted && (wantsRetain(&p) || p.DeletionTimestamp == nil) {
				t.Fatalf("seed %d: topic deleted although %s remains or has Retain", seed, p.Name)
			}
		}
	}
	userStep := func() {
		check()
		switch n := random.IntN(60); {
		case n < 9:
			h.remove(anyName())
		case n < 14:
			h.setPolicy(anyName(), policies[random.IntN(3)])
		case n == 14:
			mustDelete = false
			create(random.Int32N(4), policies[random.IntN(3)])
		}
	}
	h.api.beforeRequest = func() error {
		userStep()
		if random.IntN(10) == 0 {
			return errCrash
		}
		return nil
	}
	for range 25 {
		userStep()
		h.api.cached += random.IntN(len(h.api.revisions) - h.api.cached)
		h.reconcile(anyName())
	}

	h.api.beforeRequest = func() error { check(); return nil }
	for _, i := range random.Perm(len(names)) {
		h.remove(names[i])
		h.settle()
	}
	if len(h.api.latest()) > 0 || mustDelete && !deleted {
		t.Fatalf("seed %d: %d Partitions remain; topic deleted: %t", seed, len(h.api.latest()), deleted)
	}
	return deleted
}

// deletableTopic has the Partitions t-0 and t-1, both with Delete.
func deletableTopic(t *testing.T) *harness {
	h := newHarness(t)
	h.api.add(withSpec(t, 0, "deletionPolicy: Delete"))
	h.api.add(withSpec(t, 1, "deletionPolicy: Delete"))
	h.settle()
	return h
}

func TestSkippedDeletionIsAWarning(t *testing.T) {
	for cause, arrange := range map[string]func(*harness){
		"Retain on Partition t-1": func(h *harness) { h.setPolicy("t-1", ptr(hwv1alpha1.DeletionRetain)) },
		"ReplicaSet is deleted":   func(h *harness) { h.api.set = nil },
		"rejected its deletion":   func(h *harness) { h.cluster.Refuse(&cluster.RefusedError{Code: kerr.PolicyViolation}) },
		"could not be reached": func(h *harness) {
			h.cluster.Lose(cluster.Disconnected, time.Time{})
			h.reconciler.deletionStarts.Store(types.UID("uid-1"), time.Unix(0, 0))
		},
		// The finalizer is removed by hand, so the operator never learns the final policy of index 0.
		"no Partition with index 0": func(h *harness) {
			h.api.edit("t-0", func(p *hwv1alpha1.Partition) { p.Finalizers = nil })
		},
	} {
		t.Run(cause, func(t *testing.T) {
			h := deletableTopic(t)
			h.remove("t-0")
			h.remove("t-1")
			arrange(h)
			h.settle()
			last := h.api.events[len(h.api.events)-1]
			if last.Reason != hwv1alpha1.EventTopicKept || last.Type != corev1.EventTypeWarning || !strings.Contains(last.Note, cause) {
				t.Errorf("last event: %s %s: %s", last.Type, last.Reason, last.Note)
			}
			if !h.topicExists() || indexOf(h.api.latest(), "t-1") >= 0 {
				t.Error("want the topic kept and t-1 finalized")
			}
		})
	}
}

func TestOperatorDowntimeDoesNotCancelADeletion(t *testing.T) {
	h := deletableTopic(t)
	h.remove("t-0") // with a deletionTimestamp in 1970
	h.remove("t-1")
	h.restart()
	h.cluster.Lose(cluster.Starting, time.Time{})
	h.settle()
	h.cluster.Follow(1000, 1)
	h.settle()
	if h.topicExists() {
		t.Error("the topic was kept")
	}
}

// confirmedTopic has an adopted topic of 3 partitions, and Partitions for the first few. t-0 confirms its deletion.
func confirmedTopic(t *testing.T, objects int32) *harness {
	h := newHarness(t)
	h.cluster.MakeTopic(cluster.NewTopic{Name: "t", Partitions: 3, ReplicationFactor: 3})
	for index := range objects {
		h.apply(index, "deletionPolicy: Delete")
	}
	h.api.edit("t-0", func(p *hwv1alpha1.Partition) {
		p.Annotations = map[string]string{hwv1alpha1.ConfirmDeleteAnnotation: h.cluster.TopicID("t").String()}
	})
	h.settle()
	return h
}

func TestAWithdrawnConfirmationDeletesNothing(t *testing.T) {
	for _, order := range [][]string{{"t-0"}, {"t-0", "t-1"}, {"t-1", "t-0"}} {
		for _, withdrawn := range []bool{false, true} {
			h := confirmedTopic(t, int32(len(order)))
			if withdrawn {
				h.api.edit("t-0", func(p *hwv1alpha1.Partition) { p.Annotations = nil })
			}
			for _, name := range order {
				h.remove(name)
				h.settle()
			}
			if h.topicExists() != withdrawn || len(h.api.latest()) > 0 {
				t.Errorf("order %v, withdrawn %t: the topic exists: %t; %d Partitions remain", order, withdrawn, h.topicExists(), len(h.api.latest()))
			}
		}
	}
}

func TestOperatorDowntimeDoesNotCancelAConfirmation(t *testing.T) {
	h := confirmedTopic(t, 2)
	h.remove("t-0")
	h.restart()
	h.cluster.Lose(cluster.Starting, time.Time{})
	h.settle()
	h.cluster.Follow(1000, 1)
	h.settle()
	h.remove("t-1")
	h.settle()
	if h.topicExists() {
		t.Error("the topic was kept")
	}
}

func TestAnIntentCountsOnlyInTheClusterWhereItWasRecorded(t *testing.T) {
	h := deletableTopic(t)
	topic, _ := h.cluster.Image().Topic("t")
	all := h.api.latest()
	for i := range all {
		all[i].Status.TopicID, all[i].Status.ClusterID = "", "empty"
	}
	for clusterID, want := range map[string]bool{"empty": true, "restored": false} {
		d := deletion{members: membersOf(&all[0], all), clusterID: clusterID, state: cluster.State{Image: h.cluster.Image()}}
		if got := d.createdForMembers(topic); got != want {
			t.Errorf("in cluster %s: got %t, want %t", clusterID, got, want)
		}
	}
}
