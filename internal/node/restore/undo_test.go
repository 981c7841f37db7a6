package restore

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/metadata"
)

type nodes = []ident.NodeID

func TestOutageDoesNotCountAsWaitingForOutcomes(t *testing.T) {
	ledBy := func(leader ident.NodeID) *metadata.Image {
		image := imagetest.With(metadata.Empty(), &metadata.TopicRecord{Name: coordinatortopic.Transactions, TopicID: ident.UUID{1}})
		return imagetest.With(image, &metadata.PartitionRecord{TopicID: ident.UUID{1}, Replicas: nodes{0}, ISR: nodes{0}, Leader: leader})
	}
	up, down, undecided := ledBy(0), ledBy(ident.NoNode), deletedtopic.Plan{Undecided: []int64{7}}
	var w waits
	for hour, step := range []struct {
		image *metadata.Image
		plan  deletedtopic.Plan
		want  time.Duration
	}{
		{up, deletedtopic.Plan{Needed: nodes{1}}, 0},
		{up, deletedtopic.Plan{Needed: nodes{1}, Undecided: []int64{7}}, 0},
		{up, undecided, 0},
		{up, undecided, time.Hour},
		{down, undecided, 0},
		{up, undecided, 0},
		{up, undecided, time.Hour},
	} {
		elapsed := time.Duration(hour) * time.Hour
		if offers, outcomes := w.advance(time.Unix(1, 0).Add(elapsed), step.image, step.plan); offers != elapsed || outcomes != step.want {
			t.Errorf("hour %d: waited %s for offers and %s for outcomes, want %s and %s", hour, offers, outcomes, elapsed, step.want)
		}
	}
}
