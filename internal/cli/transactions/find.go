package transactions

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Blocked is a partition with its oldest open transaction.
type Blocked struct {
	partitionstate.Key
	Leader        int32        `json:"leader"`
	HighWatermark ident.Offset `json:"highWatermark"`
	nodeapi.Transaction
	// Followers has the brokers on which the transaction is open, if the leader does not have it.
	Followers []int32 `json:"followers,omitempty"`
}

func keyOf(r *nodeapi.Replica) partitionstate.Key {
	return partitionstate.Key{Topic: r.Topic, Index: r.Index}
}

func blockedBy(r *nodeapi.Replica) Blocked {
	return Blocked{Key: keyOf(r), Leader: int32(r.Leader), HighWatermark: r.HighWatermark, Transaction: *r.Transaction}
}

func (b Blocked) hangs() bool {
	return b.Overdue != nil && b.Overdue.Reason == hwv1alpha1.ReasonTransactionHanging
}

// Findings are the overdue transactions that a set of brokers has.
type Findings struct {
	// Partitions has one entry for each blocked partition, ordered by topic and index.
	Partitions []Blocked
	// Errors has the brokers that could not be checked.
	Errors map[int32]error
	// Undecided is set if a transaction may hang on a follower, but a coordinator or a replica could not be checked.
	Undecided bool
}

// Find returns the overdue transactions that leaders report, and those that hang only on followers. It queries only the
// given brokers. The optional filter has the parameters topic and index of nodeapi.ReplicasPath.
func Find(ctx context.Context, c *session.Cluster, image *metadata.Image, brokers []int32, filter url.Values) Findings {
	return find(ctx, image, brokers, viewer{c, filter})
}

// search is one call of Find.
type search struct {
	image  *metadata.Image
	source source
	// responsive loses a broker when a request fails, so that one that hangs delays the search only once.
	responsive map[int32]bool
	errors     map[int32]error
}

func find(ctx context.Context, image *metadata.Image, brokers []int32, from source) Findings {
	s := search{image: image, source: from, responsive: map[int32]bool{}, errors: map[int32]error{}}
	for _, broker := range brokers {
		s.responsive[broker] = true
	}
	blocked, suspects := []Blocked{}, []replica(nil)
	for _, r := range s.read(ctx, s.responsive, true) {
		if r.Transaction != nil && r.Transaction.Overdue != nil && r.leads(image) {
			blocked = append(blocked, blockedBy(r.Replica))
		} else if s.mayHangAlone(r) {
			suspects = append(suspects, r)
		}
	}
	undecided := false
	if len(suspects) > 0 {
		onFollowers, decided := s.hangingOnFollowers(ctx, suspects)
		blocked, undecided = append(blocked, onFollowers...), !decided
	}
	// A leader's finding precedes that of its followers, and replaces it.
	slices.SortStableFunc(blocked, func(a, b Blocked) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index)) })
	return Findings{slices.CompactFunc(blocked, func(a, b Blocked) bool { return a.Key == b.Key }), s.errors, undecided}
}

func (s *search) reachable(brokers map[int32]bool) []int32 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(brokers)), func(broker int32) bool { return !s.responsive[broker] })
}

func (s *search) allReachable(brokers map[int32]bool) bool {
	return len(s.reachable(brokers)) == len(brokers)
}

// failed records the error of a request, if there is one.
func (s *search) failed(broker int32, err error) bool {
	if err != nil {
		s.responsive[broker], s.errors[broker] = false, err
	}
	return err != nil
}

// read returns the replicas of the reachable brokers, ordered by broker.
func (s *search) read(ctx context.Context, brokers map[int32]bool, overdueOnly bool) (all []replica) {
	reachable := s.reachable(brokers)
	views := s.source.views(ctx, reachable, overdueOnly)
	for _, broker := range reachable {
		view := views[broker]
		if s.failed(broker, view.Err) {
			continue
		}
		for i := range view.Value.Replicas {
			all = append(all, replica{broker, &view.Value.Replicas[i]})
		}
	}
	return all
}

// replica is a broker's view of one of its replicas.
type replica struct {
	broker int32
	*nodeapi.Replica
}

// leads reports whether the replica leads both in its own view and in the metadata.
func (r replica) leads(image *metadata.Image) bool {
	topic, found := image.TopicByID(r.TopicID)
	if !found || r.Role != nodeapi.RoleLeader {
		return false
	}
	p, found := topic.Partition(r.Index)
	return found && int32(p.Leader) == r.broker
}
