package cluster

import (
	"context"
	"maps"
	"net/url"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// leaderlessReplica is a broker's replica of a leaderless partition that a reconciler has asked for.
type leaderlessReplica struct {
	view *nodeapi.Replica // nil until it is read
	// brokerEpoch is the registration at the time of the request. A restart can shorten the log.
	brokerEpoch int64
	outdated    bool
}

// LeaderlessReplica returns a broker's view of its replica, or nil if it is not known. If the view is missing or older
// than partitionEpoch, it is read in the background and a Change follows.
func (b *FactBook) LeaderlessReplica(partition ident.TopicPartition, partitionEpoch int32, broker *metadata.Broker) *nodeapi.Replica {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.leaderless[broker.ID] == nil {
		b.leaderless[broker.ID] = map[ident.TopicPartition]leaderlessReplica{}
	}
	r := b.leaderless[broker.ID][partition]
	if r.brokerEpoch != broker.Epoch {
		r.view = nil
	}
	r.outdated = r.view == nil || r.view.PartitionEpoch < partitionEpoch
	b.leaderless[broker.ID][partition] = r
	return r.view
}

// pruneLeaderless forgets the replicas that are no longer candidates, and reports whether any other must be read.
func (b *FactBook) pruneLeaderless(image *metadata.Image, node ident.NodeID) (outdated bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if broker, registered := image.Broker(node); !registered || !broker.Active() {
		delete(b.leaderless, node)
	}
	maps.DeleteFunc(b.leaderless[node], func(id ident.TopicPartition, r leaderlessReplica) bool {
		p, exists := image.Partition(id)
		candidate := exists && p.Leader == ident.NoNode && slices.Contains(p.Replicas, node)
		outdated = outdated || candidate && r.outdated
		return !candidate
	})
	return outdated
}

// AddLeaderless stores the outdated replicas among a broker's views, and returns their topics.
func (b *FactBook) AddLeaderless(broker *metadata.Broker, views []nodeapi.Replica) (topics []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, view := range views {
		id := ident.TopicPartition{Topic: view.TopicID, Index: view.Index}
		if view.Leader == ident.NoNode && b.leaderless[broker.ID][id].outdated {
			b.leaderless[broker.ID][id] = leaderlessReplica{view: &view, brokerEpoch: broker.Epoch}
			topics = append(topics, view.Topic)
		}
	}
	return slices.Compact(topics)
}

// readLeaderless reads a node's leaderless replicas if a reconciler lacks one.
func (l *live) readLeaderless(ctx context.Context, n *watchedNode) {
	image := l.State().Image
	if image == nil || !l.facts.pruneLeaderless(image, n.id) {
		return
	}
	var view nodeapi.Broker
	if n.get(ctx, selectedReplicasRoute, url.Values{"leaderless": {"true"}}, &view) != nil {
		return
	}
	broker, _ := image.Broker(n.id)
	if topics := l.facts.AddLeaderless(broker, view.Replicas); len(topics) > 0 {
		l.notify(Change{ReplicaSet: l.replicaSet, Topics: topics})
	}
}
