package cluster

import (
	"context"
	"maps"
	"net/url"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Mirroring has the calls for Mirrors.
type Mirroring interface {
	// MirrorReports returns the reports of the brokers that respond.
	MirrorReports(ctx context.Context) map[ident.NodeID]nodeapi.Mirrors
	// MirrorSource has a broker describe the source of a Mirror.
	MirrorSource(ctx context.Context, broker ident.NodeID, mirror string) (nodeapi.MirrorSource, error)
	// PublishMirrored replaces the results of FactBook.Mirrored, and announces those that have changed.
	PublishMirrored(verdicts map[PartitionRef]nodeapi.MirrorProblem)
}

func (l *live) MirrorReports(ctx context.Context) map[ident.NodeID]nodeapi.Mirrors {
	var brokers []int32
	for broker := range l.State().Image.Brokers() {
		brokers = append(brokers, int32(broker.ID))
	}
	return getFromBrokers[nodeapi.Mirrors](ctx, l, brokers, mirrorsRoute)
}

func (l *live) MirrorSource(ctx context.Context, broker ident.NodeID, mirror string) (source nodeapi.MirrorSource, err error) {
	n, err := l.node(broker)
	if err == nil {
		err = n.get(ctx, mirrorSourceRoute, url.Values{"name": {mirror}}, &source)
	}
	return source, err
}

func (l *live) PublishMirrored(verdicts map[PartitionRef]nodeapi.MirrorProblem) {
	if changed := l.facts.SetMirrored(verdicts); len(changed) > 0 {
		l.notify(Change{ReplicaSet: l.replicaSet, Single: changed})
	}
}

// SetMirrored replaces the verdicts on the mirrored partitions, and returns those that are new or different.
func (b *FactBook) SetMirrored(verdicts map[PartitionRef]nodeapi.MirrorProblem) (changed []PartitionRef) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for partition, verdict := range verdicts {
		if before, known := b.mirrored[partition]; !known || before != verdict {
			changed = append(changed, partition)
		}
	}
	b.mirrored = maps.Clone(verdicts)
	return changed
}

// Mirrored returns why a mirrored partition is not caught up. The result is zero if it is.
func (b *FactBook) Mirrored(partition PartitionRef) (verdict nodeapi.MirrorProblem, known bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	verdict, known = b.mirrored[partition]
	return verdict, known
}
