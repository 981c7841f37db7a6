package mirror

import (
	"slices"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

func TestPromotionClosesAllItsTopicsInOneReconciliation(t *testing.T) {
	const topics = 2 * requestsPerReconcile
	for state, want := range map[mirrorlink.State]int{mirrorlink.Finishing: requestsPerReconcile, mirrorlink.Closing: topics} {
		s := promotedSubject(t, hwv1alpha1.PromotionPlanned)
		s.topics = slices.Repeat([]mirrorplan.Topic{{Next: &mirrorlink.Link{State: state}}}, topics)
		if got := len(dueTopics(s)); got != want {
			t.Errorf("%d topics enter %s, want %d", got, state, want)
		}
	}
}
