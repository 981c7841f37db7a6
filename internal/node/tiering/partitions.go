package tiering

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Without a backup, the records in an active segment are uploaded when local retention would drop them, within these bounds.
const minUploadInterval, maxUploadInterval = 30 * time.Second, time.Hour

// partition is one that the broker leads in one epoch.
type partition struct {
	id    ident.TopicPartition
	topic string
	epoch ident.Epoch
	// generation is that of the service when the archiver started.
	generation int64
	ctx        context.Context
	cancel     context.CancelFunc
	policy     atomic.Pointer[archive.Policy]
	status     atomic.Pointer[archive.Status]

	// busy is set by the goroutine that uses archiver and logged. Only the archiver's History and Suspect need no such ownership.
	busy     atomic.Bool
	archiver *archive.Archiver
	logged   string
}

// assign starts and ends archivers to match an image, and returns the new ones.
func (s *Service) assign(image *observedImage) (started []*partition) {
	led := map[ident.TopicPartition]*partition{}
	for topic := range image.Topics() {
		var policy *archive.Policy
		for index, state := range topic.Partitions() {
			if state.Leader != s.o.NodeID {
				continue
			}
			if policy == nil {
				if policy = s.policy(image.Image, topic); policy == nil {
					break
				}
			}
			id := ident.TopicPartition{Topic: topic.ID, Index: index}
			p := s.partition(id)
			if p == nil || p.epoch != state.LeaderEpoch || p.generation != s.generation.Load() {
				p = s.newPartition(image, topic.Name, id, state.LeaderEpoch)
				if p.generation > 0 { // The previous leader may not have swept since the prefix was emptied.
					p.archiver.SuspectAll()
				}
				started = append(started, p)
			}
			p.policy.Store(policy)
			led[id] = p
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, p := range s.partitions {
		if led[id] != p {
			p.cancel()
		}
	}
	s.partitions = led
	return started
}

// policy returns nil for a topic that has nothing to do with the bucket.
func (s *Service) policy(image *metadata.Image, topic *metadata.Topic) *archive.Policy {
	values := s.o.Replicas.TopicValues(image, topic.Name)
	backupInterval := time.Duration(s.o.Config.BackupIntervalMillis) * time.Millisecond
	backup := coordinatortopic.Of(topic.Name).Backup
	p := &archive.Policy{
		Backup: backupInterval > 0 && backup != coordinatortopic.BackupNothing, CopyDisabled: values.RemoteCopyDisabled,
		Interval: maxUploadInterval, Retention: log.Limits{Ms: values.RetentionMs, Bytes: values.RetentionBytes},
		SkipInvalid: values.UncleanLeaderElection,
	}
	if values.RemoteStorage && values.LocalRetentionMs >= 0 {
		p.Interval = max(minUploadInterval, time.Duration(min(values.LocalRetentionMs, maxUploadInterval.Milliseconds()))*time.Millisecond)
	}
	if p.Backup {
		p.Interval = min(p.Interval, backupInterval)
	}
	if keeper := s.o.pointKeeper(); keeper.Keep > 0 {
		p.PinnedSweep, p.CompleteByMs = keeper.Period(), marks.BackupRequestOf(image).CompleteByMs
	}
	if mark, restoring := marks.RestoreOf(image, topic.Name); restoring {
		p.Restore = &archive.Restore{FirstEpoch: mark.FirstEpoch()}
		if backup == coordinatortopic.BackupOffsets {
			p.Restore.Rewrite = s.newOffsetClamp().rewrite
		} else if _, single := marks.OriginOf(image, topic.ID); single {
			p.Restore.Rewrite = withoutSequences
		}
	}
	if p.Backup && !values.RemoteStorage && deletedtopic.Incomplete(image, topic.Name) {
		undo, _ := deletedtopic.UndoOf(image, topic.ID)
		committed := func(producerID int64) bool { return undo.Committed(image, topic.ID, producerID) }
		p.Undo = &archive.Undo{FirstEpoch: undo.FirstEpoch, Committed: committed}
	}
	deleteOnDisable, _ := image.Config(metadata.ResourceTopic, topic.Name).Get(topicconfig.RemoteLogDeleteOnDisable)
	if !values.RemoteStorage && !p.Backup && p.Restore == nil && !topicconfig.IsTrue(deleteOnDisable) {
		return nil
	}
	return p
}

func (s *Service) stores(id ident.TopicPartition) archive.Stores {
	return archive.Stores{
		Own: objstore.WithPrefix(s.o.Own, layout.PartitionDir(id)), Source: s.sources.of(s.image.Load().Image, id),
		MaxBlockBytes: s.o.Memory.Limit / 4,
	}
}

func (s *Service) newPartition(image *observedImage, topic string, id ident.TopicPartition, epoch ident.Epoch) *partition {
	p := &partition{id: id, topic: topic, epoch: epoch, generation: s.generation.Load()}
	p.ctx, p.cancel = context.WithCancel(s.ctx)
	p.archiver = archive.New(archive.Options{
		Topic: topic, LeaderEpoch: epoch, MetadataOffset: image.offset, Stores: s.stores(id), ObjectBytes: archive.DefaultObjectBytes,
		Replica: func(f func(exec.Archive) error) error { return s.o.Replicas.Archive(id, epoch, f) },
		Index:   id.Index,
		Skipped: func(ctx context.Context, r layout.Range) error {
			return s.recordLoss(ctx, lossOf(topic, id, r))
		},
		Invalid: func(key string) { s.Suspect(layout.PartitionDir(id) + key) },
		InvalidInSource: func(key string) {
			if origin, single := marks.OriginOf(s.image.Load().Image, id.Topic); single {
				s.suspectInSource(origin, ident.TopicPartition{Topic: origin.TopicID, Index: id.Index}, key)
			}
		},
		Job:  s.o.Replicas.BackgroundJob,
		Warn: func(message string) { s.o.Logger.Warn(message, "topic", topic, "index", id.Index) },
	})
	return p
}

// BacksUp reports whether untiered partitions are uploaded too.
func (s *Service) BacksUp() bool { return s.o.Config.BackupIntervalMillis > 0 }

// Rolled reports that a partition may have sealed a segment. No replica may be locked.
func (s *Service) Rolled(id ident.TopicPartition) {
	if p := s.partition(id); p != nil {
		s.poll(p)
	}
}

// poll starts a goroutine for the partition's work, if it has any and none is running.
func (s *Service) poll(p *partition) {
	if !p.busy.CompareAndSwap(false, true) {
		return
	}
	if work := s.nextWork(p); work == archive.Idle || !s.running.Go(func() { s.work(p, work) }) {
		p.busy.Store(false)
	}
}

func (s *Service) nextWork(p *partition) archive.Work {
	work := p.archiver.Poll(s.now(), *p.policy.Load())
	p.status.Store(new(p.archiver.Status()))
	if !s.owned.Load() || s.guard.Unverified(p.id) {
		return archive.Idle
	}
	return work
}

// work queues again after each step, so that a busy partition cannot starve the others.
func (s *Service) work(p *partition, work archive.Work) {
	defer p.busy.Store(false)
	for ; work != archive.Idle; work = s.nextWork(p) {
		slots := s.slots(p, work)
		if slots.Acquire(p.ctx, 1) != nil {
			return
		}
		err := p.archiver.Step(p.ctx, s.now(), *p.policy.Load(), work)
		slots.Release(1)
		switch {
		case p.ctx.Err() != nil:
			return
		case err == nil && work == archive.Transfer:
			p.logged = ""
		case err != nil && !errors.Is(err, archive.ErrNotLeader) && archive.Classify(err).Reason != p.logged:
			p.logged = archive.Classify(err).Reason
			s.o.Logger.Warn("failed to update a partition in the bucket; retrying", "topic", p.topic, "index", p.id.Index, "error", err)
		}
	}
}

func (s *Service) slots(p *partition, work archive.Work) *semaphore.Weighted {
	if work != archive.Claim {
		return s.transfers
	}
	// This claim downloads a whole partition. The groups' offsets are small, and every consumer waits for them.
	if status := p.status.Load(); status.Restoring && !status.Tiered &&
		coordinatortopic.Of(p.topic).Backup != coordinatortopic.BackupOffsets {
		return s.restores
	}
	return s.claims
}

// lookupTimeout limits a read that blocks its caller.
const lookupTimeout = 10 * time.Second

// WithHistory calls f with the uploaded records of a partition that the broker leads, for a read that bypasses the cache.
func (s *Service) WithHistory(ctx context.Context, id ident.TopicPartition, f func(context.Context, archive.History) error) error {
	history, known := s.history(id)
	if !known {
		return archive.ErrNotListed
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if err := s.lookups.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.lookups.Release(1)
	err := f(ctx, history)
	s.suspect(id, err)
	return err
}

// suspect has the partition's archiver check the bucket if a read has met an invalid object.
func (s *Service) suspect(id ident.TopicPartition, err error) {
	if p := s.partition(id); p != nil {
		p.archiver.Suspect(err)
	}
}

func (s *Service) history(id ident.TopicPartition) (archive.History, bool) {
	if p := s.partition(id); p != nil {
		return p.archiver.History()
	}
	return archive.History{}, false
}
