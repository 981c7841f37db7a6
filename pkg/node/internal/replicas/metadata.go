package replicas

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"

	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// MetadataChanged creates, updates and removes replicas to match a committed image. Images that predate this
// incarnation's registration are stale and are not acted on; the first one that contains it is applied in full.
func (m *Manager) MetadataChanged(delta *metadata.Delta, image *metadata.Image) {
	m.activity.metadata.Begin()
	defer m.activity.metadata.Idle()
	m.applying.Lock()
	defer m.applying.Unlock()
	m.progress.settled.Store(false)
	defer m.noteProgress()
	m.current.Store(image)
	m.slowLeader.metadataChanged(delta, image)
	switch registered, ok := image.Broker(m.cfg.NodeID); {
	case m.following:
		m.applyDelta(delta, image)
	case ok && registered.Incarnation == m.incarnation:
		m.following = true
		m.applyAll(image)
	}
	m.session.MetadataApplied(image, m.openings.firstDone())
	m.leaders.MetadataChanged(image)
}

func (m *Manager) applyAll(image *metadata.Image) {
	loop.Wake(m.cleaner.reconfigured)
	for topic := range image.Topics() {
		for index := range topic.Partitions() {
			m.applyPartition(image, ident.TopicPartition{Topic: topic.ID, Index: index})
		}
	}
	m.openings.startFirst()
	if m.openings.firstDone() { // there are none
		m.clearStrays(image)
	}
}

func (m *Manager) applyDelta(delta *metadata.Delta, image *metadata.Image) {
	for _, topic := range delta.DeletedTopics() {
		for index := range topic.Partitions() {
			id := ident.TopicPartition{Topic: topic.ID, Index: index}
			m.applyPartition(image, id)
			m.removeUnopened(image, topic.Name, id)
		}
	}
	changed := delta.ChangedPartitions()
	for _, id := range changed {
		m.applyPartition(image, id)
		if topic, ok := image.TopicByID(id.Topic); ok {
			m.removeUnopened(image, topic.Name, id)
		}
	}
	for _, resource := range delta.ChangedConfigs() {
		switch topic, ok := image.Topic(resource.Name); {
		case resource.Type == metadata.ResourceBroker && (resource.Name == metadata.ClusterDefault || resource.Name == brokerconfig.ResourceName(m.cfg.NodeID)):
			m.eachReplica(func(r *Replica) { m.applyPartition(image, r.id) })
			loop.Wake(m.cleaner.reconfigured)
		case resource.Type == metadata.ResourceTopic && ok:
			for index := range topic.Partitions() {
				m.applyPartition(image, ident.TopicPartition{Topic: topic.ID, Index: index})
			}
		}
	}
	if len(delta.ChangedBrokers()) > 0 {
		// Who may join an ISR has changed, and with it perhaps what holds a high watermark back.
		m.eachReplica(func(r *Replica) {
			r.do(func(now ident.Instant, p *exec.Partition) { p.BrokersChanged(now) })
		})
	}
}

// isAssigned says whether the image puts a replica of the partition on this node.
func (m *Manager) isAssigned(image *metadata.Image, id ident.TopicPartition) bool {
	state, ok := image.Partition(id)
	return ok && slices.Contains(state.Replicas, m.cfg.NodeID)
}

// applyPartition makes what this node does for one partition what the image says.
func (m *Manager) applyPartition(image *metadata.Image, id ident.TopicPartition) {
	m.activity.metadata.Advance()
	topic, exists := image.TopicByID(id.Topic)
	var state *metadata.Partition
	if exists {
		state, exists = topic.Partition(id.Index)
	}
	mine := exists && slices.Contains(state.Replicas, m.cfg.NodeID)
	r, hosted := m.replica(id)
	if !mine {
		state = nil
	}
	m.copying.note(id, state)
	switch {
	case !mine && hosted:
		m.removeReplica(r, exists)
	case mine && !hosted && m.dir.Offline() == nil: // else whoever asks for it is told KAFKA_STORAGE_ERROR
		m.openings.open(topic.Name, id)
	}
	if !mine || !hosted {
		return
	}
	set := m.topicSet(image, topic.Name)
	values, err := m.parseValues(image, topic.Name)
	if err != nil {
		m.logger.Warn("a topic config has an invalid value", "topic", topic.Name, "error", err)
	}
	flush := flushPolicy(values)
	if !flush.Always {
		m.keptEpoch.unflushed()
	}
	throttled := m.throttles.listed(set.Topic, m.cfg.NodeID, id.Index)
	link, tiering := mirrorlink.Of(image, topic.Name), m.tiering(image, topic.Name, values)
	r.do(func(now ident.Instant, p *exec.Partition) {
		p.SetMirrorState(link.State)
		p.SetTiering(now, tiering)
		p.SetMaxMessageBytes(int(values.MaxMessageBytes))
		p.SetFlushPolicy(now, flush)
		p.SetTimestampAfterMax(values.TimestampAfterMaxMs)
		p.SetTimestampBeforeMax(values.TimestampBeforeMaxMs)
		p.SetCompression(values.Compression)
		if err := p.Log().SetSettings(m.fittedLogSettings(set, values)); err != nil {
			m.logger.Warn("failed to apply a topic's log settings", "topic", topic.Name, "error", err)
		}
		before := p.Core().Role()
		p.ApplyMetadata(now, replication.MetadataChanged{
			Leader: state.Leader, LeaderEpoch: state.LeaderEpoch, PartitionEpoch: state.PartitionEpoch,
			Replicas: state.Replicas, ISR: state.ISR, ELR: state.ELR, Recovering: state.RecoveryState == metadata.Recovering, Lost: m.lostReplicas(state),
			MinISR: state.EffectiveMinISR(int(values.MinInsyncReplicas)),
		})
		r.leadershipWait.changed(now, before, p.Core().Role())
		r.setThrottled(throttled)
	})
}

// logSettings is what a topic's configuration says to the logs of its partitions.
func logSettings(values topicconfig.Values) log.Settings {
	maxLag := values.MaxCompactionLagMs
	if maxLag == math.MaxInt64 {
		maxLag = 0
	}
	return log.Settings{
		SegmentBytes:    int64(values.SegmentBytes),
		SegmentMs:       values.SegmentMs,
		SegmentJitterMs: values.SegmentJitterMs,
		IndexBytes:      max(int64(values.SegmentIndexBytes), log.MinIndexBytes),
		LogAppendTime:   values.LogAppendTime,
		Compaction: log.Compaction{
			Enabled:           values.Compact,
			DeleteRetentionMs: values.DeleteRetentionMs,
			MinDirtyRatio:     values.MinCleanableRatio,
			MinLagMs:          values.MinCompactionLagMs,
			MaxLagMs:          maxLag,
		},
		IndexIntervalBytes: max(int64(values.IndexIntervalBytes), 1), // with 0 every batch gets an entry, as with 1
	}
}

// claimDirectory makes sure that a partition's directory is this topic's: by its partition.metadata, or by being
// new, in which case it gets one. What the checkpoints say of another topic of that name goes: it may have been
// deleted while this node was down. Where there is no directory but they tell of records, somebody has removed it, and
// the log is damaged as far as it had come: an empty one would count as whole. claimed says that it did not say whose it is.
func (m *Manager) claimDirectory(o *opening) (claimed bool, err error) {
	dir := o.dir
	found, err := log.ReadPartitionMetadata(m.dir, dir)
	switch {
	case err == nil && found == o.id.Topic:
		return false, nil
	case err == nil:
		m.checkpoints.Remove(o.topic, o.id.Index)
		if err := m.checkpoints.SyncRemoval(o.topic, o.id.Index); err != nil {
			return true, fmt.Errorf("write the checkpoints: %w", err)
		}
		stray, err := m.moveAside(o.topic, ident.TopicPartition{Topic: found, Index: o.id.Index})
		if err != nil {
			return true, err
		}
		m.removals.later([]removal{stray}, m.cfg.Timing.StrayDelay)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, log.ErrCorrupt):
		if err := m.missDirectory(o); err != nil {
			return true, fmt.Errorf("write the checkpoints: %w", err)
		}
	default:
		return true, err
	}
	if err := m.dir.MkdirAll(dir, 0o755); err != nil {
		return true, err
	}
	if m.checkpoints.LogStart(o.topic, o.id.Index) > 0 && m.TopicValues(m.Image(), o.topic).RemoteStorage {
		if err := tierlog.MarkLost(m.dir, dir); err != nil {
			return true, err
		}
	}
	if err := log.WritePartitionMetadata(m.dir, dir, o.id.Topic); err != nil {
		return true, err
	}
	return true, m.openings.dataDir.do(func() error { return m.dir.SyncDir(m.cfg.DataDir) })
}

// missDirectory is for a directory that is not there, or does not say whose it is. The checkpoints have forgotten each
// replica that was taken from this node, see removals; what they still say is of this one. The recovery point becomes
// what the log is to be opened with, durably, before there is a directory that tells nothing.
func (m *Manager) missDirectory(o *opening) error {
	if err := m.checkpoints.SyncRemoval(o.topic, o.id.Index); err != nil {
		return err
	}
	reached := m.checkpoints.RaiseRecoveryPoint(o.topic, o.id.Index)
	if reached == 0 {
		return nil // it was never written, or not yet checkpointed
	}
	m.logger.Error("a replica's directory or its "+log.PartitionMetadataFile+" is missing or corrupt; absent records below this offset count as corrupt, "+
		"so the replica leaves the ISR and re-replicates them from the leader", "topic", o.topic, "index", o.id.Index, "dir", o.dir, "offset", reached)
	return m.checkpoints.WriteFile(log.RecoveryPointCheckpointFile)
}

// closeAll closes every replica in order, for a clean stop, and notes where they end.
func (m *Manager) closeAll() error {
	var errs []error
	m.eachReplica(func(r *Replica) {
		errs = append(errs, r.close())
		r.noteCheckpoints()
	})
	return errors.Join(errs...)
}
