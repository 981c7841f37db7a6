package cluster

import (
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// ReasonLagTimeExceeded is the reason of a fact about a replica that its leader took out of the ISR.
const ReasonLagTimeExceeded = "LagTimeExceeded"

// keptFacts is how many facts of one partition are kept: enough for the changes that an operator may see as one, also
// of a replica that leaves the ISR and returns every second while its status is written every half minute.
const keptFacts = 64

// maxPartitions bounds the book: when there are more, the oldest partition's facts go, which costs an event its
// reason and nothing else.
const maxPartitions = 10_000

// FactBook keeps the newest facts about ISR changes by partition, and what nodes told of their disks and of how they
// follow the metadata. It is safe for concurrent use.
type FactBook struct {
	mu    sync.Mutex
	facts map[ident.TopicPartition][]nodeapi.Fact
	order []ident.TopicPartition
	disks disks
	// copies that come and go.
	copies copies
	// reports has each node's last report.
	reports map[ident.NodeID]nodeReport
	// unreported has the transactions that were overdue and have left their leader's report.
	unreported map[ident.TopicPartition]unreportedTransaction
	// mirrored has the verdicts of the Mirror reconciler.
	mirrored map[PartitionRef]nodeapi.MirrorProblem
	// tiering has each node's last tiering report.
	tiering map[ident.NodeID]NodeTiering
	// slow are the nodes whose disks are slow beside their followers'.
	slow map[ident.NodeID]nodeapi.Fact

	metadata    map[ident.NodeID]*NodeMetadata
	acknowledge func(node ident.NodeID, incarnation ident.UUID, upTo int64)
	// startups has the latest sample of each starting node.
	startups map[ident.NodeID]*Startup
	// opened are the directories that nodes last told to have.
	opened map[ident.NodeID]ident.UUID
	// leaderless has the replicas of leaderless partitions, by broker.
	leaderless map[ident.NodeID]map[ident.TopicPartition]leaderlessReplica
	// deletions await their Kubernetes events.
	deletions []Deletion
}

// NewFactBook returns an empty book.
func NewFactBook() *FactBook {
	return &FactBook{
		facts:      map[ident.TopicPartition][]nodeapi.Fact{},
		disks:      newDisks(),
		copies:     newCopies(),
		reports:    map[ident.NodeID]nodeReport{},
		unreported: map[ident.TopicPartition]unreportedTransaction{},
		tiering:    map[ident.NodeID]NodeTiering{},
		slow:       map[ident.NodeID]nodeapi.Fact{},
		metadata:   map[ident.NodeID]*NodeMetadata{},
		startups:   map[ident.NodeID]*Startup{},
		opened:     map[ident.NodeID]ident.UUID{},
		leaderless: map[ident.NodeID]map[ident.TopicPartition]leaderlessReplica{},
	}
}

// Add keeps the facts that a node told with one answer, in one of its incarnations, and says whether somebody may wait
// for any of them. Readers see all of them or none: an operator that starts is told the node's past, and a part of that
// (the start of an install without its end) would be shown as the present.
func (b *FactBook) Add(node ident.NodeID, incarnation ident.UUID, facts ...nodeapi.Fact) (news bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, f := range facts {
		news = b.add(node, incarnation, f) || news
	}
	return news
}

// add keeps one fact. The lock is held.
func (b *FactBook) add(node ident.NodeID, incarnation ident.UUID, f nodeapi.Fact) bool {
	switch f.Kind {
	case nodeapi.ISRChange:
		b.addISRChange(f)
		return true
	case nodeapi.SnapshotInstallStarted, nodeapi.SnapshotInstallProgress, nodeapi.SnapshotInstallFailed, nodeapi.SnapshotInstalled,
		nodeapi.MetadataCurrent, nodeapi.MetadataBehind:
		return b.addMetadata(node, incarnation, f)
	case nodeapi.ReplicaCopying, nodeapi.ReplicaDeleted:
		return b.copies.add(node, f)
	case nodeapi.ClientDeleted:
		return b.addDeletion(node, incarnation, f)
	case nodeapi.LeaderSlow:
		b.slow[node] = f
		return false // it tells why leadership moves, once it does
	case nodeapi.LeaderSlowOver:
		delete(b.slow, node)
		return false
	}
	return b.disks.add(node, incarnation, f)
}

// LeaderSlow returns what a node tells of its disk while that is too slow to lead.
func (b *FactBook) LeaderSlow(node ident.NodeID) (nodeapi.Fact, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f, slow := b.slow[node]
	return f, slow
}

// Opened notes the directory that a node tells to have, formatted or opened, and says whether that is news.
func (b *FactBook) Opened(node ident.NodeID, directory ident.UUID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if directory.IsZero() || b.opened[node] == directory {
		return false
	}
	b.opened[node] = directory
	return true
}

// HasOpened says whether a node has told that it has this directory.
func (b *FactBook) HasOpened(node ident.NodeID, directory ident.UUID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.opened[node] == directory
}

func (b *FactBook) addISRChange(f nodeapi.Fact) {
	key := ident.TopicPartition{Topic: f.TopicID, Index: f.Index}
	of, known := b.facts[key]
	if !known {
		if len(b.order) == maxPartitions {
			delete(b.facts, b.order[0])
			b.order = b.order[1:]
		}
		b.order = append(b.order, key)
	}
	if len(of) == keptFacts {
		of = of[1:]
	}
	b.facts[key] = append(of[:len(of):len(of)], f)
}

// Shrink returns the fact that tells why the leader took a replica out of the ISR with a change that was committed at
// a partition epoch above after and not above until. The newest one counts; when that one tells that the replica came
// back, none is returned.
func (b *FactBook) Shrink(partition ident.TopicPartition, replica ident.NodeID, after, until int32) (nodeapi.Fact, bool) {
	var newest nodeapi.Fact
	found := false
	for _, f := range b.changes(partition, replica, after, until) {
		if !found || f.PartitionEpoch >= newest.PartitionEpoch {
			newest, found = f, true
		}
	}
	return newest, found && newest.Reason == ReasonLagTimeExceeded
}

// Exits returns the facts that tell of a replica that its leader took out of the ISR with changes that were committed at
// partition epochs above after and not above until, in the order in which they came.
func (b *FactBook) Exits(partition ident.TopicPartition, replica ident.NodeID, after, until int32) []nodeapi.Fact {
	return slices.DeleteFunc(b.changes(partition, replica, after, until), func(f nodeapi.Fact) bool { return f.Reason != ReasonLagTimeExceeded })
}

// Repeated returns 1 fact for each replica that its leader has removed from the ISR at least n times since a time.
func (b *FactBook) Repeated(n int, since time.Time) (repeated []nodeapi.Fact) {
	b.mu.Lock()
	defer b.mu.Unlock()
	exits := map[ident.NodeID]int{}
	for _, facts := range b.facts {
		clear(exits)
		for _, f := range facts {
			if f.Reason == ReasonLagTimeExceeded && f.Time.After(since) {
				if exits[f.Replica]++; exits[f.Replica] == n {
					repeated = append(repeated, f)
				}
			}
		}
	}
	return repeated
}

// changes returns the facts about a replica's exits and returns at partition epochs above after and not above until.
func (b *FactBook) changes(partition ident.TopicPartition, replica ident.NodeID, after, until int32) (of []nodeapi.Fact) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, f := range b.facts[partition] {
		if f.Replica == replica && f.PartitionEpoch > after && f.PartitionEpoch <= until {
			of = append(of, f)
		}
	}
	return of
}
