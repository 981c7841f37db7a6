package user

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestEachHandoverFromAMissingUserEndsAfterDeletePatience(t *testing.T) {
	var h handovers
	o := &observed{users: []*hwv1alpha1.User{{}}, state: cluster.State{Image: &metadata.Image{}, Reach: cluster.Following}}
	for range 2 {
		o.stored.holders = []holder{{uid: "gone"}}
		for attempt, want := range []bool{true, true, false, false} {
			if got := h.mayWait(Request{}, o); got != want {
				t.Errorf("attempt %d: got %v, want %v", attempt, got, want)
			}
			o.now = o.now.Add(deletePatience / 2)
		}
		o.stored.holders = []holder{holderOf(o.users[0])}
		if h.mayWait(Request{}, o) {
			t.Error("waits without a predecessor")
		}
	}
}
