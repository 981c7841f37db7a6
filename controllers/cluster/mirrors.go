package cluster

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"sync"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// reportTimeout is below the shortest quiet period of a promotion, which covers the skew between the brokers' reports.
	reportTimeout = 3 * time.Second
	sourceTimeout = 25 * time.Second
	// mirrorResponseBytes allows for the longest names and messages.
	mirrorResponseBytes = 16 << 20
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

func (l *live) httpAddress(node ident.NodeID) (string, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.tellers[node]; t != nil {
		return t.address, true
	}
	return "", false
}

func (l *live) MirrorReports(ctx context.Context) map[ident.NodeID]nodeapi.Mirrors {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	var mu sync.Mutex
	var requests sync.WaitGroup
	reports := map[ident.NodeID]nodeapi.Mirrors{}
	for broker := range l.State().Image.Brokers() {
		if address, known := l.httpAddress(broker.ID); known {
			requests.Go(func() {
				var report nodeapi.Mirrors
				if err := l.getJSON(ctx, url.URL{Host: address, Path: nodeapi.MirrorsPath}, mirrorResponseBytes, &report); err == nil {
					mu.Lock()
					defer mu.Unlock()
					reports[broker.ID] = report
				}
			})
		}
	}
	requests.Wait()
	return reports
}

func (l *live) MirrorSource(ctx context.Context, broker ident.NodeID, mirror string) (source nodeapi.MirrorSource, err error) {
	address, known := l.httpAddress(broker)
	if !known {
		return source, fmt.Errorf("broker %d has no pod", broker)
	}
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	err = l.getJSON(ctx, url.URL{Host: address, Path: nodeapi.MirrorSourcePath, RawQuery: url.Values{"name": {mirror}}.Encode()}, mirrorResponseBytes, &source)
	return source, err
}

func (l *live) PublishMirrored(verdicts map[PartitionRef]nodeapi.MirrorProblem) {
	if changed := l.facts.SetMirrored(verdicts); len(changed) > 0 {
		l.notify(Change{ReplicaSet: l.replicaSet, Mirrored: changed})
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
