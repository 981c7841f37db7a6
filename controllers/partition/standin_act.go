package partition

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
)

// maxReassignments bounds the requests of one reconciliation, each of which is planned over all partitions of the
// cluster. Their results trigger the next one.
const maxReassignments = 32

// nextReassignments chooses up to maxReassignments of the sorted indexes, which it reorders. Half are the lowest, so
// that the reported rejection stays the same. The rest vary with the seed, so that rejected ones cannot starve others.
func nextReassignments(indexes []int32, seed int64) []int32 {
	if len(indexes) <= maxReassignments {
		return indexes
	}
	rest := indexes[maxReassignments/2:]
	random := rand.New(rand.NewPCG(uint64(seed), 0)) //nolint:gosec // for fairness, not secrecy
	random.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	slices.Sort(indexes[:maxReassignments])
	return indexes[:maxReassignments]
}

// Requests are the admin requests that bring a topic in line with its Topic.
type Requests struct {
	// Events report the changes of other clients that the requests revert. Write them first.
	Events []report.Event

	topic string
	plans []plan
}

// Empty reports whether the topic matches its Topic.
func (r Requests) Empty() bool { return len(r.plans) == 0 }

// Plan returns the requests for the configs, and for the replication factor of the indexes. The
// Topic's spec must be valid and within its grant, and its status the stored one.
func (s *StandIns) Plan(ctx context.Context, cache client.Reader, indexes []int32) Requests {
	f, image := s.first, s.first.state.Image
	r := Requests{topic: f.family.topic}
	if planned := f.family.planConfig(&f.p.Status, image); planned != (plan{}) {
		r.plans, r.Events = append(r.plans, planned), f.driftEvents(planned)
	}
	var moved []int32
	wanted := slices.DeleteFunc(slices.Clone(indexes),
		func(index int32) bool { return !f.family.wantsMove(s.at(index, nil).p, image) })
	for _, index := range nextReassignments(wanted, f.now.Unix()) {
		planned := f.family.planReassignment(s.at(index, nil).p, image, withVolume(ctx, cache, f.family.set, mayHold(f.family.set)))
		if r.plans = append(r.plans, planned); planned.move != nil {
			moved = append(moved, index)
		}
	}
	if stored := f.p.Status.AsOf; len(moved) > 0 && stored != nil &&
		s.inForce(hwv1alpha1.TopicAccepted, metav1.ConditionTrue) &&
		s.inForce(hwv1alpha1.TopicReassigning, metav1.ConditionFalse) {
		r.Events = append(r.Events, report.Event{
			Reason: hwv1alpha1.EventDriftReverted, Warning: true,
			Key: fmt.Sprintf("%s/%d", f.p.Status.TopicID, stored.Offset),
			Message: fmt.Sprintf("reassigning partitions whose number of replicas contradicts the spec: %s; "+
				"change replicationFactor instead", list(moved)),
		})
	}
	return r
}

// Result is the outcome of Requests.
type Result struct {
	// Refused is the first rejection.
	Refused error
	// Unanswered means that a request got no response, and that the rest was not sent.
	Unanswered bool
	// Again is when to plan again at the latest, or 0.
	Again time.Duration
}

// Send sends the requests. All are safe to repeat.
func (r Requests) Send(ctx context.Context, admin cluster.Admin) (result Result) {
	for _, planned := range r.plans {
		sent := carryOut(ctx, admin, r.topic, planned)
		result.Refused, result.Again = cmp.Or(result.Refused, sent.refused), earliest(result.Again, sent.again)
		if result.Unanswered = sent.unanswered; sent.unanswered {
			break
		}
	}
	return result
}
