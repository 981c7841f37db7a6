package user

import (
	"context"
	"errors"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestEachHandoverEndsAfterDeletePatience(t *testing.T) {
	var h handovers
	o := &observed{users: []*hwv1alpha1.User{{}}, state: cluster.State{Image: &metadata.Image{}, Reach: cluster.Following}}
	o.now = time.Unix(1_000_000, 0)
	for range 2 {
		o.stored.holders = []holder{{uid: "gone"}}
		for attempt, want := range []bool{true, true, false, false} {
			if got := h.inProgress(Request{}, o); got != want {
				t.Errorf("attempt %d: got %v, want %v", attempt, got, want)
			}
			o.now = o.now.Add(deletePatience / 2)
		}
		o.stored.holders = []holder{holderOf(o.users[0])}
		if h.inProgress(Request{}, o) {
			t.Error("waits without a predecessor")
		}
	}
}

func TestAnOutageDoesNotCountAgainstAHandover(t *testing.T) {
	var h handovers
	o := &observed{users: []*hwv1alpha1.User{{}}, stored: stored{holders: []holder{{uid: "gone"}}}, now: time.Unix(1_000_000, 0)}
	for attempt, want := range []bool{true, true, false} {
		o.state = cluster.State{Image: &metadata.Image{}, Reach: cluster.Following}
		if got := h.inProgress(Request{}, o); got != want {
			t.Errorf("attempt %d: got %v, want %v", attempt, got, want)
		}
		o.now, o.state.Reach = o.now.Add(deletePatience/2), cluster.NoLeader
		if h.inProgress(Request{}, o) {
			t.Errorf("attempt %d: takes over without a quorum", attempt)
		}
		o.now = o.now.Add(time.Hour)
	}
}

// cannotCreateACLs is a connection on which the first step of a successor times out.
type cannotCreateACLs struct{ cluster.Connection }

func (c cannotCreateACLs) Admin() cluster.Admin { return timingOutAdmin{c.Connection.Admin()} }

type timingOutAdmin struct{ cluster.Admin }

func (timingOutAdmin) CreateACLs(context.Context, []metadata.AccessControlEntryRecord) error {
	return context.DeadlineExceeded
}

func TestMissingUserLosesItsAccessAlthoughTheSuccessorKeepsTimingOut(t *testing.T) {
	g, b := NewWithT(t), newBench(t)
	gone, successor := newUser(hwv1alpha1.UserPassword, "1", allowRead("a")), newUser(hwv1alpha1.UserExternal, "2", allowRead("a"))
	successor.Finalizers = []string{finalizer}
	b.Follow(1000, 1)
	b.apply(gone, "password")

	scheme := runtime.NewScheme()
	g.Expect(errors.Join(hwv1alpha1.AddToScheme(scheme), eventsv1.AddToScheme(scheme))).To(Succeed())
	server := fake.NewClientBuilder().WithScheme(scheme).WithObjects(successor).WithStatusSubresource(successor).Build()
	r := &Reconciler{client: server, live: server, events: report.NewEvents(server), derivations: b.derivations}
	reconcileAt := func(now time.Time) stored {
		r.statuses = report.NewStatuses(hwv1alpha1.KindUser, server)
		g.Expect(server.Get(t.Context(), client.ObjectKeyFromObject(successor), successor)).To(Succeed())
		o := &observed{
			principal: gone.Principal(), now: now, users: []*hwv1alpha1.User{successor},
			set:        &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: gone.Namespace, Name: "logs"}},
			connection: cannotCreateACLs{b.Open(cluster.Target{}, func(cluster.Change) {})},
		}
		o.readMetadata()
		g.Expect(r.reconcile(t.Context(), requestFor(gone), o)).To(Succeed())
		g.Expect(o.again).To(Equal(afterFailure))
		return b.stored(gone)
	}

	start := time.Unix(1_000_000, 0)
	g.Expect(reconcileAt(start).credentials).To(HaveLen(len(mechanisms)))
	after := reconcileAt(start.Add(deletePatience))
	g.Expect(after.credentials).To(BeEmpty())
	g.Expect(after.holders).To(BeEmpty())
	g.Expect(after.allows).To(BeEmpty())
}
