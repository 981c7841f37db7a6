package partition

import (
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// withPartition returns a harness with the settled Partition t-0.
func withPartition(t *testing.T, fields string) (*harness, *WithT) {
	h := newHarness(t)
	h.apply(0, fields)
	return h, NewWithT(t)
}

func (h *harness) apply(index int32, fields string) {
	h.api.add(withSpec(h.t, index, fields))
	h.settle()
	h.settle() // as the commit of a request triggers
}

// status settles, and returns the status of the newest Partition.
func (h *harness) status() hwv1alpha1.PartitionStatus {
	h.settle()
	all := h.api.latest()
	return all[len(all)-1].Status
}

func (h *harness) expectCondition(kind string, status metav1.ConditionStatus, reason string) metav1.Condition {
	h.t.Helper()
	got := meta.FindStatusCondition(h.status().Conditions, kind)
	if got == nil || got.Status != status || got.Reason != reason {
		h.t.Fatalf("got %v, want %s=%s with reason %s", got, kind, status, reason)
	}
	return *got
}

// notes settles, and returns the notes of the events with a reason. Like the API server, it keeps one event per name.
func (h *harness) notes(reason string) (notes []string) {
	h.settle()
	seen := map[string]bool{}
	for _, event := range h.api.events {
		if event.Reason == reason && !seen[event.Name] {
			seen[event.Name] = true
			notes = append(notes, event.Note)
		}
	}
	return notes
}
