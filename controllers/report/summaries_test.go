package report

import (
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

type summaryFixture struct {
	Summaries
	queued int
	now    time.Time
}

func newSummaryFixture() *summaryFixture {
	f := &summaryFixture{now: time.Unix(1000, 0)}
	f.Kind = hwv1alpha1.KindPartition
	f.Reasons = []string{
		hwv1alpha1.EventISRShrunk, hwv1alpha1.EventISRExpanded, hwv1alpha1.EventLeaderElected,
		hwv1alpha1.EventLeaderLost,
	}
	f.Backlog = func(set types.NamespacedName) int { return map[string]int{"logs": f.queued}[set.Name] }
	return f
}

// emit gives the first n Partitions of a ReplicaSet an event, and returns how many keep it.
func (f *summaryFixture) emit(set string, n int, reason string) (own int) {
	for index := range int32(n) {
		var p hwv1alpha1.Partition
		p.Namespace, p.Name, p.Spec.ReplicaSetRef.Name = "n", fmt.Sprint("t-", index), set
		own += len(f.Filter(&p, []Event{{Reason: reason, Warning: true, Message: "text"}}, f.now))
	}
	return own
}

func (f *summaryFixture) expect(t *testing.T, want string) {
	t.Helper()
	f.now = f.now.Add(summaryWindow)
	got := ""
	for _, event := range f.due(f.now)[types.NamespacedName{Namespace: "n", Name: "logs"}] {
		got += fmt.Sprintf("%s %t %s\n", event.Reason, event.Warning, event.Message)
	}
	if got != want {
		t.Errorf("summaries %q, want %q", got, want)
	}
}

func TestSmallChangesKeepTheirEvents(t *testing.T) {
	f := newSummaryFixture()
	for range 3 {
		if own := f.emit("logs", massChange, hwv1alpha1.EventISRShrunk) + f.emit("logs", massChange, hwv1alpha1.EventLeaderElected); own != 2*massChange {
			t.Errorf("%d events were kept", own)
		}
		f.expect(t, "")
	}
}

func TestBacklogIsSummarizedToItsEnd(t *testing.T) {
	f := newSummaryFixture()
	f.queued = massChange + 1
	if own := f.emit("logs", 5, hwv1alpha1.EventISRShrunk) + f.emit("logs", 5, hwv1alpha1.EventISRShrunk) + f.emit("logs", 1, hwv1alpha1.EventLeaderLost); own != 0 {
		t.Errorf("%d events were kept", own)
	}
	if f.emit("logs", 2, hwv1alpha1.EventUncleanLeaderElected) != 2 || f.emit("other", 2, hwv1alpha1.EventISRShrunk) != 2 {
		t.Error("possible data loss, or another ReplicaSet's event, was summarized")
	}
	if len(f.due(f.now)) > 0 {
		t.Error("a summary is due before its window ends")
	}
	f.queued = 2
	f.expect(t, "ISRShrunk true 5 Partitions (t-0, t-1, t-2, ...), for example t-0: text\nLeaderLost true Partition t-0: text\n")
	f.queued = 0
	f.emit("logs", 2, hwv1alpha1.EventISRShrunk)
	f.expect(t, "ISRShrunk true 2 Partitions (t-0, t-1), for example t-0: text\n")
	if len(f.windows) > 0 || f.emit("logs", 1, hwv1alpha1.EventISRShrunk) != 1 {
		t.Error("the mass change did not end")
	}
}

func TestManyChangesWithoutABacklogAreSummarized(t *testing.T) {
	f := newSummaryFixture()
	if own := f.emit("logs", massChange+1, hwv1alpha1.EventISRExpanded); own != massChange {
		t.Errorf("%d events were kept", own)
	}
	f.expect(t, "ISRExpanded true Partition t-100: text\n")
	if own := f.emit("logs", 1, hwv1alpha1.EventISRExpanded); own != 0 {
		t.Error("the next window started with individual events")
	}
}
