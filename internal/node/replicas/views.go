package replicas

import (
	"cmp"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// View describes the selected replicas. It locks one replica at a time.
func (m *Manager) View(selected func(topic string, index int32) bool) nodeapi.Broker {
	view := nodeapi.Broker{DirOffline: m.env.Dir.Offline() != nil, Replicas: []nodeapi.Replica{}}
	m.hosted.each(func(r *Replica) {
		if !selected(r.topic, r.id.Index) {
			return
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if !r.closed {
			view.Replicas = append(view.Replicas, r.view())
		}
	})
	slices.SortFunc(view.Replicas, func(a, b nodeapi.Replica) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	})
	return view
}

// InTransaction describes the replicas whose views have a transaction, in no particular order. It omits mirrored ones,
// whose transactions belong to the source's coordinators.
func (m *Manager) InTransaction() (views []nodeapi.Replica) {
	m.hosted.each(func(r *Replica) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.closed || r.partition.Mirror().ReadOnly() {
			return
		}
		if _, found := r.partition.Log().OldestTransaction(r.partition.Core().HighWatermark()); found {
			views = append(views, r.view())
		}
	})
	return views
}

// view requires the mutex.
func (r *Replica) view() nodeapi.Replica {
	core, log, now := r.partition.Core(), r.partition.Log(), r.env.Clock.Now()
	meta := core.Metadata()
	view := nodeapi.Replica{
		Topic: r.topic, TopicID: r.id.Topic, Index: r.id.Index, Role: core.Role().String(),
		Leader: meta.Leader, LeaderEpoch: meta.LeaderEpoch, PartitionEpoch: meta.PartitionEpoch,
		Replicas: slices.Clone(meta.Replicas), ISR: slices.Clone(meta.ISR), MinISR: meta.MinISR,
		LogStartOffset: r.partition.StartOffset(), HighWatermark: core.HighWatermark(), LogEndOffset: log.EndOffset(),
		Bytes: log.Size(), Compacted: log.Compacted(), Corrupt: log.Damaged(),
		LastStableOffset: new(r.partition.LastStableOffset()),
	}
	if p, found := log.OldestTransaction(view.HighWatermark); found {
		view.Transaction = &nodeapi.Transaction{
			ProducerID: p.ID, ProducerEpoch: p.Epoch, FirstOffset: p.TransactionStart,
			CoordinatorEpoch: p.CoordinatorEpoch, Marked: p.Marked,
		}
	}
	if r.partition.Tiers().Enabled() {
		view.Tier = &nodeapi.ReplicaTier{
			LocalStartOffset: log.StartOffset(),
			UploadedEnd:      max(core.Uploaded(), log.StartOffset()),
			TailBytes:        log.BytesFrom(core.SeedOffset()),
		}
	}
	if view.Corrupt {
		position := r.partition.Position()
		view.CorruptTail, view.CorruptOffsets = int64(view.LogEndOffset-position.End), position.Corrupt
		view.Lost = reportedRanges(r.partition.Repairer().Lost())
	}
	epochs := r.partition.Epochs()
	for _, entry := range epochs[max(0, len(epochs)-nodeapi.MaxEpochs):] {
		view.Epochs = append(view.Epochs, nodeapi.EpochStart{Epoch: entry.Epoch, Offset: entry.Start})
	}
	if core.Role() != replication.Leader {
		return view
	}
	view.PendingISRMillis = core.PendingFor(now).Milliseconds()
	for _, f := range core.Followers(now) {
		follower := nodeapi.Follower{ID: f.ID, LogEndOffset: f.End, LagMillis: -1}
		if f.LagTime >= 0 {
			follower.LagMillis = f.LagTime.Milliseconds()
		}
		view.Followers = append(view.Followers, follower)
	}
	return view
}
