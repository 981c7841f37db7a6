package replicas

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/node/replicas/removal"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// logOpener opens or creates the log of one replica. It is safe for concurrent use on different directories, and its
// fields do not change.
type logOpener struct {
	env         *host.Env
	topics      *topicSettings
	checkpoints *logdir.Checkpoints
	removals    *removal.Remover
	keptEpoch   *keptEpoch
	ends        *logdir.LogEnds
	producers   *producerExpirer
	newReplica  func(topic, dir string, p *exec.Partition, end *logdir.LogEnd) *Replica
	stop        func(error) // Options.Stop

	files   *log.Files
	dataDir groupSync // makes new directories durable
	// cleanStart is set after a clean shutdown, when no log needs a scan.
	cleanStart bool
	// previousEpoch is the broker epoch of the previous process, or -1 if records may have been lost since.
	previousEpoch int64
	// wasFlushed is set if the previous process had flushed all that it acknowledged.
	wasFlushed bool
}

// openReplica opens the partition's log, or creates it. A directory of the same name that belongs to another topic
// (one that was deleted while this node was down) is moved aside first.
func (l *logOpener) openReplica(o *opening, progress func(bytes int64) error) (*Replica, error) {
	end := l.ends.Slot(o.id)
	reached := end.Offset()
	partition, err := l.openPartition(o, end, progress)
	if err == nil && o.first && partition.Log().EndOffset() < reached && !l.keptEpoch.lost.Load() {
		if err = l.noteMissingEnd(o, partition, reached); err == nil {
			partition, err = l.openPartition(o, end, progress)
		}
	}
	if err != nil {
		return nil, err
	}
	return l.newReplica(o.topic, o.dir, partition, end), nil
}

// noteMissingEnd closes a log that has lost unflushed records although the host has not crashed. That flushes the rest, so
// the recovery point can rise, and the next opening finds the missing offsets to be corrupt.
func (l *logOpener) noteMissingEnd(o *opening, p *exec.Partition, reached ident.Offset) error {
	if err := p.Close(l.env.Clock.Now()); err != nil {
		return err
	}
	l.checkpoints.Set(o.topic, o.id.Index, l.checkpoints.HighWatermark(o.topic, o.id.Index), reached, p.Log().DurableStartOffset())
	return l.checkpoints.WriteFile(log.RecoveryPointCheckpointFile)
}

func (l *logOpener) openPartition(o *opening, end *logdir.LogEnd, progress func(bytes int64) error) (*exec.Partition, error) {
	claimed, err := l.claimDirectory(o)
	if err != nil {
		return nil, err
	}
	values := l.topics.values(l.env.Image(), o.topic)
	recoveryPoint, known := l.checkpoints.LookupRecoveryPoint(o.topic, o.id.Index)
	committed, start := l.checkpoints.HighWatermark(o.topic, o.id.Index), l.checkpoints.LogStart(o.topic, o.id.Index)
	// Opening marks missing segments as corrupt only up to the checkpoints, which a crash leaves behind the log, and
	// that mark does not make a tiered leader recover from the bucket. Opening also creates a segment, so the check
	// must come first.
	if o.first && (known || start > 0) && (!l.cleanStart || values.RemoteStorage) && l.previousEpoch >= 0 {
		if lost, err := log.LacksSegments(l.env.Dir, o.dir, recoveryPoint); err != nil {
			return nil, err
		} else if lost {
			l.restartUnclean("a replica's segments are missing", "topic", o.topic, "index", o.id.Index, "dir", o.dir)
		}
	}
	partition, recovery, err := exec.OpenPartition(exec.PartitionConfig{
		FS: l.env.Dir, Dir: o.dir, Topic: o.topic, ID: o.id,
		Log: log.Config{
			Settings:       logSettings(values),
			WallMillis:     l.env.Clock.WallMillis,
			HostClockError: l.env.Clock.Error,
			Files:          l.files,
			StartOffset:    start,
			RecoveryPoint:  recoveryPoint,
			CleanOffset:    l.checkpoints.CleanOffset(o.topic, o.id.Index),
			// A clean shutdown checkpoints the recovery point of every open log. The state of a log without one is
			// unknown, as is that of a log whose directory had to be claimed.
			CleanShutdown: l.cleanStart && known && !claimed,
			// A log has a recorded end only if it was open in this boot of the host, and so has no torn write but its last.
			KeepIntactRecords: l.cleanStart || end.Offset() > 0 || !known,
			LowerCheckpoints: func(recoveryPoint, logStart ident.Offset) error {
				if err := end.Set(min(end.Offset(), recoveryPoint)); err != nil {
					return err
				}
				return l.checkpoints.Lower(o.topic, o.id.Index, recoveryPoint, logStart)
			},
			LowerCleanOffset: func(clean ident.Offset) error {
				l.checkpoints.SetCleanOffset(o.topic, o.id.Index, clean)
				return l.checkpoints.WriteFile(log.CleanerCheckpointFile)
			},
			CoordinatorLog:        coordinatortopic.Of(o.topic).Markers == coordinatortopic.MarkersToCoordinator,
			IndexAborts:           coordinatortopic.TransactionsFromKafka(l.env.Image()),
			Progress:              progress,
			ProducerBudget:        l.producers.budget(),
			VerifyTimestampsApart: true,
		},
		Replication: replication.Config{
			Self: l.env.Config.NodeID, LagTimeMax: l.env.Config.ReplicaLagTimeMax,
			HighWatermark: committed,
		},
		Cluster: l.env, Admit: l.env.Dir.Admit, MaxMessageBytes: int(values.MaxMessageBytes), Flush: flushPolicy(values),
		FlushApart: true, ScrubApart: true, ChoresApart: true, CheckpointApart: true,
		TimestampAfterMaxMs: values.TimestampAfterMaxMs,
	})
	if err != nil {
		return nil, err
	}
	// This follows the opening, which is faster in an empty directory. A failure takes the data directory offline.
	_ = logdir.MarkTopic(l.env.Dir, o.dir, o.id.Topic)
	if recovery.Repaired() {
		for _, repair := range recovery.Repairs {
			l.env.Logger.Warn("log recovery made a repair", "topic", o.topic, "index", o.id.Index, "repair", repair)
		}
		l.env.Facts.Add(nodeapi.Fact{
			Kind: nodeapi.LogRecovered, Time: l.env.Clock.Wall().UTC(),
			TopicID: o.id.Topic, Topic: o.topic, Index: o.id.Index,
			Replica: l.env.Config.NodeID, Message: fmt.Sprint(recovery.Repairs),
		})
	}
	// A follower that flushes may know of a high watermark beyond what it has flushed, but did not acknowledge it.
	if end := partition.Log().EndOffset(); end < committed && l.previousEpoch >= 0 && !l.wasFlushed && !flushPolicy(values).Always {
		// The volume has lost its page cache although the host did not reboot, so other logs may lack their ends too.
		l.restartUnclean("a log ends below its high watermark", "topic", o.topic, "index", o.id.Index, "end", end,
			"highWatermark", committed)
	}
	return partition, nil
}

// restartUnclean withdraws the registration's claim that no records were lost, which takes the broker out of every ELR.
func (l *logOpener) restartUnclean(finding string, attributes ...any) {
	l.env.Logger.Error(finding+"; restarting to report an unclean shutdown to the controller", attributes...)
	l.keptEpoch.forget()
	l.stop(logdir.ErrReopen)
}

// claimDirectory ensures that a partition's directory belongs to this topic, and reports whether it had to create,
// attach or adopt it. It drops the checkpoints of an earlier topic with the same name, which may have been deleted
// while the broker was down. If the directory is missing although the checkpoints show records, the log counts as
// corrupt up to there, because an empty one would count as intact. After an undone deletion, it attaches the kept directory.
func (l *logOpener) claimDirectory(o *opening) (claimed bool, err error) {
	dir := o.dir
	found, err := logdir.TopicOf(l.env.Dir, dir)
	switch {
	case err == nil && found == o.id.Topic:
		if stored, err := log.ReadPartitionMetadata(l.env.Dir, dir); err == nil && stored == found {
			return false, nil
		}
		l.env.Logger.Warn("rewriting a missing or corrupt "+log.PartitionMetadataFile, "topic", o.topic, "index", o.id.Index, "dir", dir)
		return false, log.WritePartitionMetadata(l.env.Dir, dir, found)
	case err == nil:
		l.checkpoints.Remove(o.topic, o.id.Index)
		if err := l.checkpoints.SyncRemoval(o.topic, o.id.Index); err != nil {
			return true, fmt.Errorf("write the checkpoints: %w", err)
		}
		stray, err := l.removals.MarkStray(o.topic, ident.TopicPartition{Topic: found, Index: o.id.Index})
		if err != nil {
			return true, err
		}
		l.removals.DeleteLater([]removal.Dir{stray})
		if attached, err := l.removals.Attach(o.topic, o.id); attached || err != nil {
			return true, err
		}
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, log.ErrCorrupt):
		if attached, err := l.removals.Attach(o.topic, o.id); attached || err != nil {
			return true, err
		}
		if err := l.noteMissingDirectory(o); err != nil {
			return true, fmt.Errorf("write the checkpoints: %w", err)
		}
	default:
		return true, err
	}
	if err := l.env.Dir.MkdirAll(dir, 0o755); err != nil {
		return true, err
	}
	if l.checkpoints.LogStart(o.topic, o.id.Index) > 0 && l.topics.values(l.env.Image(), o.topic).RemoteStorage {
		if err := tierlog.MarkLost(l.env.Dir, dir); err != nil {
			return true, err
		}
	}
	if err := log.WritePartitionMetadata(l.env.Dir, dir, o.id.Topic); err != nil {
		return true, err
	}
	return true, l.dataDir.do(func() error { return l.env.Dir.SyncDir(l.env.Config.DataDir) })
}

// noteMissingDirectory handles a directory that is missing or has no topic id. Removing a replica drops
// its checkpoints, so any that remain belong to this one. The raised recovery point must be durable before a new
// directory hides the loss.
func (l *logOpener) noteMissingDirectory(o *opening) error {
	if err := l.checkpoints.SyncRemoval(o.topic, o.id.Index); err != nil {
		return err
	}
	reached := l.checkpoints.RaiseRecoveryPoint(o.topic, o.id.Index)
	if reached == 0 {
		return nil // it was never written, or not yet checkpointed
	}
	l.env.Logger.Error("a replica's directory or its "+log.PartitionMetadataFile+" is missing or corrupt; "+
		"absent records below this offset count as corrupt, "+
		"so the replica leaves the ISR and copies them from another one",
		"topic", o.topic, "index", o.id.Index, "dir", o.dir, "offset", reached)
	return l.checkpoints.WriteFile(log.RecoveryPointCheckpointFile)
}

// recoveryBytes estimates how much of a log recovery will read. It ignores errors, which opening the log reports.
func (l *logOpener) recoveryBytes(o *opening) int64 {
	bytes, _ := log.RecoveryBytes(l.env.Dir, o.dir, l.checkpoints.RecoveryPoint(o.topic, o.id.Index))
	return bytes
}
