package cluster

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// watchedNode is a node whose events and report a connection reads into its FactBook.
type watchedNode struct {
	nodeClient
	id           ident.NodeID
	acknowledger *factAcknowledger
	certificates certificateReport
	stopEvents   context.CancelFunc

	// live.mu guards the fields below.

	// tieringPod is the node's entry in Target.Tiering when the polls started.
	tieringPod types.UID
	stopPolls  context.CancelFunc
}

// polls read what a node does not send with its events. New state belongs in nodeapi.Report instead, unless it is large
// or changes continuously. Each poll has its own goroutine, so that a slow route delays no other.
var polls = []struct {
	// pause is the time between the end of one read and the start of the next.
	pause time.Duration
	read  func(*live, context.Context, *watchedNode)
}{
	// Each sample that differs is a write of the status.
	{10 * time.Second, (*live).readStartup},
	{requestInterval, (*live).pollTiering},
	// The others send a request only if a reconciler has asked for the result.
	{time.Second, (*live).readCertificates},
	// An outage of thousands of partitions is thus read in a few requests.
	{time.Second, (*live).readLeaderless},
	{2 * time.Second, (*live).settleTransactions},
}

// node returns a node of the current Target.
func (l *live) node(id ident.NodeID) (*watchedNode, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := l.nodes[id]; n != nil {
		return n, nil
	}
	return nil, fmt.Errorf("broker %d has no pod", id)
}

// retargetNodes starts and stops the readers of each node. The caller holds l.mu.
func (l *live) retargetNodes(target Target) {
	for id, n := range l.nodes {
		if target.Facts[id] != n.address {
			n.stopEvents()
			n.stopPolls()
			delete(l.nodes, id)
		}
	}
	for id, address := range target.Facts {
		n, pod := l.nodes[id], target.Tiering[id]
		switch {
		case n == nil:
			n = l.watchEvents(id, address)
			l.nodes[id] = n
			l.startPolls(n, pod)
		case n.tieringPod != pod:
			// The events continue, because reading them again would count each ISR change twice.
			n.stopPolls()
			l.startPolls(n, pod)
		}
	}
}

func (l *live) startPolls(n *watchedNode, tieringPod types.UID) {
	ctx, stop := context.WithCancel(l.ctx)
	n.tieringPod, n.stopPolls = tieringPod, stop
	for _, p := range polls {
		l.running.Go(func() {
			wait.UntilWithContext(ctx, func(ctx context.Context) { p.read(l, ctx, n) }, p.pause)
		})
	}
}

// watchEvents starts to read and acknowledge a node's events. Each response also has the node's report.
func (l *live) watchEvents(id ident.NodeID, address string) *watchedNode {
	ctx, stop := context.WithCancel(l.ctx)
	client := nodeClient{address: address, http: l.http, log: l.log}
	n := &watchedNode{nodeClient: client, id: id, acknowledger: newFactAcknowledger(client), stopEvents: stop}
	n.certificates.requested = make(chan struct{}, 1)
	reader := &factReader{
		node:   client,
		report: func(report nodeapi.Report) { l.takeReport(id, report) },
		began:  func(incarnation ident.UUID) { l.facts.Began(id, incarnation) },
		opened: func(directory ident.UUID) {
			if l.facts.Opened(id, directory) {
				l.notify(Change{ReplicaSet: l.replicaSet})
			}
		},
		take: func(incarnation ident.UUID, facts []nodeapi.Fact) { l.takeFacts(id, incarnation, facts) },
		settled: func(asOf ident.Offset, left []nodeapi.Leftover) {
			l.notifyPartitions(l.facts.Settled(id, asOf, left)...)
		},
	}
	l.running.Go(func() { n.acknowledger.run(ctx) })
	l.running.Go(func() { reader.run(ctx) })
	return n
}

func (l *live) takeReport(node ident.NodeID, report nodeapi.Report) {
	if change, changed := l.facts.SetReport(node, report).In(l.State().Image); changed {
		change.ReplicaSet = l.replicaSet
		l.notify(change)
	}
}

func (l *live) takeFacts(node ident.NodeID, incarnation ident.UUID, facts []nodeapi.Fact) {
	if !l.facts.Add(node, incarnation, facts...) {
		return
	}
	for _, fact := range facts {
		switch {
		case fact.Kind == nodeapi.LogDirOffline:
			l.notify(Change{ReplicaSet: l.replicaSet, Everything: true})
		case fact.TopicID.IsZero(): // It concerns no Partition.
			l.notify(Change{ReplicaSet: l.replicaSet})
		default:
			l.notifyPartitions(ident.TopicPartition{Topic: fact.TopicID, Index: fact.Index})
		}
	}
}

func (l *live) notifyPartitions(partitions ...ident.TopicPartition) {
	if refs := refsOf(l.State().Image, partitions); len(refs) > 0 {
		l.notify(Change{ReplicaSet: l.replicaSet, Single: refs})
	}
}

// writtenDown lets a node discard the events that a status has recorded.
func (l *live) writtenDown(node ident.NodeID, incarnation ident.UUID, upTo int64) {
	if n, err := l.node(node); err == nil {
		n.acknowledger.acknowledge(incarnation, upTo)
	}
}
