package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/replicaview"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	// leaderlessInterval is the shortest time between 2 requests to one broker. An outage of thousands of partitions is
	// thus read in a few requests.
	leaderlessInterval = time.Second
	// maxLeaderlessBytes limits a response. A replica takes at most about 1.5 KiB.
	maxLeaderlessBytes = 64 << 20
)

// leaderlessReplica is a broker's replica of a leaderless partition that a reconciler has asked for.
type leaderlessReplica struct {
	view *replicaview.Replica // nil until it is read
	// brokerEpoch is the registration at the time of the request. A restart can shorten the log.
	brokerEpoch int64
	outdated    bool
}

// LeaderlessReplica returns a broker's view of its replica, or nil if it is not known. If the view is missing or older
// than partitionEpoch, it is read in the background and a Change follows.
func (b *FactBook) LeaderlessReplica(partition ident.TopicPartition, partitionEpoch int32, broker *metadata.Broker) *replicaview.Replica {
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
func (b *FactBook) AddLeaderless(broker *metadata.Broker, views []replicaview.Replica) (topics []string) {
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

// watchLeaderless reads a node's leaderless replicas whenever a reconciler lacks one, until ctx ends.
func (l *live) watchLeaderless(ctx context.Context, node ident.NodeID, address string) {
	ticker := time.NewTicker(leaderlessInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		image := l.State().Image
		if image == nil || !l.facts.pruneLeaderless(image, node) {
			continue
		}
		views, err := readLeaderless(ctx, l.factClient, address)
		if err != nil {
			l.log.V(1).Info("failed to read leaderless replicas", "address", address, "error", err.Error())
			continue
		}
		broker, _ := image.Broker(node)
		if topics := l.facts.AddLeaderless(broker, views); len(topics) > 0 {
			l.notify(Change{ReplicaSet: l.replicaSet, Topics: topics})
		}
	}
}

func readLeaderless(ctx context.Context, client *http.Client, address string) ([]replicaview.Replica, error) {
	target := url.URL{Scheme: "http", Host: address, Path: replicaview.Path, RawQuery: "leaderless=true"}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), http.NoBody)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", target.String(), response.Status)
	}
	var view replicaview.Broker
	if err := json.NewDecoder(io.LimitReader(response.Body, maxLeaderlessBytes)).Decode(&view); err != nil {
		return nil, fmt.Errorf("decode the response of %s: %w", target.String(), err)
	}
	return view.Replicas, nil
}
