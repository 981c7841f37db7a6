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
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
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
}

// Find returns the overdue transactions that the given brokers report. The optional filter has the parameters topic and
// index of nodeapi.ReplicasPath.
func Find(ctx context.Context, c *session.Cluster, image *metadata.Image, brokers []int32, filter url.Values) Findings {
	query := url.Values{"overdue": {"true"}}
	maps.Copy(query, filter)
	return findingsOf(image, c.Views(ctx, brokers, query))
}

func findingsOf(image *metadata.Image, views session.Views) Findings {
	findings := Findings{Partitions: []Blocked{}, Errors: map[int32]error{}}
	var reports []Blocked
	for _, broker := range slices.Sorted(maps.Keys(views)) {
		if err := views[broker].Err; err != nil {
			findings.Errors[broker] = err
			continue
		}
		for _, r := range views[broker].Value.Replicas {
			if b, current := reportOf(image, broker, &r); current {
				reports = append(reports, b)
			}
		}
	}
	// A partition's first report counts: the leader's, or else that of the oldest transaction.
	slices.SortStableFunc(reports, func(a, b Blocked) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index),
			cmp.Compare(len(a.Followers), len(b.Followers)), cmp.Compare(a.FirstOffset, b.FirstOffset))
	})
	for _, b := range reports {
		if n := len(findings.Partitions); n == 0 || findings.Partitions[n-1].Key != b.Key {
			findings.Partitions = append(findings.Partitions, b)
		} else if first := &findings.Partitions[n-1]; len(first.Followers) > 0 && first.ProducerID == b.ProducerID {
			first.Followers = append(first.Followers, b.Followers...)
		}
	}
	return findings
}

// reportOf returns the overdue transaction of a broker's replica, if the replica is in sync and knows the committed leader.
func reportOf(image *metadata.Image, broker int32, r *nodeapi.Replica) (Blocked, bool) {
	p, exists := image.Partition(ident.TopicPartition{Topic: r.TopicID, Index: r.Index})
	if !exists || r.Transaction == nil || r.Transaction.Overdue == nil || r.Leader != p.Leader || !slices.Contains(p.ISR, ident.NodeID(broker)) {
		return Blocked{}, false
	}
	b := blockedBy(r)
	if broker != b.Leader {
		b.Followers = []int32{broker}
	}
	return b, true
}
