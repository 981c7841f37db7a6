package cluster

import (
	"slices"

	"k8s.io/utils/ptr"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// nodeReport is a node's last nodeapi.Report, with its lists indexed. It outlasts the node's connection.
type nodeReport struct {
	nodeapi.Report
	// responded is false if the report has only the compaction problems that were restored from statuses.
	responded    bool
	compaction   byPartition[nodeapi.CompactionProblem]
	transactions byPartition[nodeapi.OverdueTransaction]
	queues       byPartition[nodeapi.BlockedQueue]
	full         byPartition[nodeapi.FullPartition]
	overlaps     map[string]nodeapi.PasswordOverlap
}

// byPartition has a list of problems with replicas.
type byPartition[T comparable] map[ident.TopicPartition]T

type partitionProblem interface {
	comparable
	Partition() ident.TopicPartition
}

// indexed ignores the entries beyond the limit that nodes keep to.
func indexed[T partitionProblem](list []T, limit int) byPartition[T] {
	problems := byPartition[T]{}
	for _, p := range list[:min(len(list), limit)] {
		problems[p.Partition()] = p
	}
	return problems
}

// changedSince returns the partitions whose entries are new, different or gone.
func (now byPartition[T]) changedSince(before byPartition[T]) (changed []ident.TopicPartition) {
	for partition, p := range now {
		if before[partition] != p {
			changed = append(changed, partition)
		}
	}
	for partition := range before {
		if _, remains := now[partition]; !remains {
			changed = append(changed, partition)
		}
	}
	return changed
}

// ReportChange is the difference between 2 reports of a node.
type ReportChange struct {
	// node is set for a change that concerns no partition.
	node       bool
	partitions []ident.TopicPartition
	principals []string
}

// In returns the Change to announce, without its ReplicaSet.
func (c ReportChange) In(image *metadata.Image) (change Change, changed bool) {
	change = Change{Single: refsOf(image, c.partitions), Principals: c.principals}
	return change, c.node || len(change.Single)+len(change.Principals) > 0
}

// refsOf names partitions. It skips a topic that is not in the image yet, because the topic's arrival causes a notification.
func refsOf(image *metadata.Image, partitions []ident.TopicPartition) (refs []PartitionRef) {
	if image == nil {
		return nil
	}
	for _, partition := range partitions {
		if topic, found := image.TopicByID(partition.Topic); found {
			refs = append(refs, PartitionRef{Topic: topic.Name, Index: partition.Index})
		}
	}
	return refs
}

// SetReport replaces a node's report.
func (b *FactBook) SetReport(node ident.NodeID, report nodeapi.Report) ReportChange {
	now := nodeReport{
		Report: report, responded: true,
		compaction:   indexed(report.Compaction, nodeapi.MaxCompactionProblems),
		transactions: indexed(report.Transactions, nodeapi.MaxOverdueTransactions),
		queues:       indexed(report.Queues, nodeapi.MaxBlockedQueues),
		full:         indexed(report.Full, nodeapi.MaxFullPartitions),
		overlaps:     map[string]nodeapi.PasswordOverlap{},
	}
	for _, o := range report.Overlaps[:min(len(report.Overlaps), nodeapi.MaxOverlaps)] {
		now.overlaps[o.User] = o
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.reports[node]
	b.reports[node] = now
	transactions := now.transactions.changedSince(before.transactions)
	change := ReportChange{
		node: !before.responded || now.Version != before.Version || now.Defaults != before.Defaults || now.Clock != before.Clock ||
			!ptr.Equal(now.Throttle, before.Throttle) || !slices.Equal(now.OIDC, before.OIDC),
		partitions: slices.Concat(
			transactions, now.compaction.changedSince(before.compaction), now.queues.changedSince(before.queues), now.full.changedSince(before.full)),
	}
	for _, partition := range transactions {
		delete(b.unreported, partition)
	}
	for _, overlaps := range []map[string]nodeapi.PasswordOverlap{before.overlaps, now.overlaps} {
		for user := range overlaps {
			if !now.overlaps[user].Equal(before.overlaps[user]) {
				change.principals = append(change.principals, "User:"+user)
			}
		}
	}
	return change
}

// Report returns a node's last report, which is zero until it has responded. The caller must not modify its lists.
func (b *FactBook) Report(node ident.NodeID) nodeapi.Report {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reports[node].Report
}

// RestoreCompaction records a problem that a Partition's status shows, unless the node has responded since the operator
// started. The problem then lasts until the node's first report, whose ReportChange has its partition.
func (b *FactBook) RestoreCompaction(node ident.NodeID, p nodeapi.CompactionProblem) {
	b.mu.Lock()
	defer b.mu.Unlock()
	report := b.reports[node]
	if report.responded {
		return
	}
	if report.compaction == nil {
		report.compaction = byPartition[nodeapi.CompactionProblem]{}
		b.reports[node] = report
	}
	report.compaction[p.Partition()] = p
}

// Compaction returns the problem that a node last reported for its replica of a partition.
func (b *FactBook) Compaction(partition ident.TopicPartition, node ident.NodeID) (nodeapi.CompactionProblem, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p, found := b.reports[node].compaction[partition]
	return p, found
}

// Transaction returns the overdue transaction that a node last reported for a partition.
func (b *FactBook) Transaction(partition ident.TopicPartition, node ident.NodeID) (nodeapi.OverdueTransaction, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t, found := b.reports[node].transactions[partition]
	return t, found
}

// BlockedQueue returns what a node last reported for a partition, which is zero if no queue was blocked there.
func (b *FactBook) BlockedQueue(partition ident.TopicPartition, node ident.NodeID) (q nodeapi.BlockedQueue, responded bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	report := b.reports[node]
	return report.queues[partition], report.responded
}

// ReachedLimit returns the size limit at which a node last reported a partition as full, or 0.
func (b *FactBook) ReachedLimit(partition ident.TopicPartition, node ident.NodeID) (bytes int64, responded bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	report := b.reports[node]
	return report.full[partition].LimitBytes, report.responded
}

// Overlap returns what a node last reported for a user's previous password, which is zero if it has not.
func (b *FactBook) Overlap(user string, node ident.NodeID) nodeapi.PasswordOverlap {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reports[node].overlaps[user]
}
