package tiering

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	defaultDeletionDelay = time.Hour
	// maxScanInterval is the longest pause between listings of the topics.
	maxScanInterval = 10 * time.Minute
	keeperRetry     = 5 * time.Second
	// accessPause is the shortest time between uploads of the metadata for changes of passwords and ACLs.
	accessPause = time.Second
)

// isKeeper selects the unfenced broker with the lowest id. Its tasks are safe even if several brokers believe to be that one.
func (o *Options) isKeeper(image *metadata.Image) bool {
	for b := range image.Brokers() {
		if !b.Fenced && b.ID < o.NodeID {
			return false
		}
	}
	return o.hasJoined(image)
}

// hasJoined reports whether this process is unfenced. An image without its registration is being replayed, and may be
// of any age.
func (o *Options) hasJoined(image *metadata.Image) bool {
	b, registered := image.Broker(o.NodeID)
	return registered && !b.Fenced && b.Incarnation == o.Incarnation
}

// keeper does the work that belongs to no partition. Each of its 2 tasks has one goroutine.
type keeper struct {
	o *Options

	// backUpAt is when the next upload is due, and accessAt from when a change of access makes it so.
	backUpAt, accessAt ident.Instant
	// backedUp is the last uploaded metadata, and backupProblem why uploads have failed since.
	backedUp      atomic.Pointer[backupMark]
	backupProblem atomic.Pointer[nodeapi.TieringProblem]

	scanAt ident.Instant
	// absent has the topics in the bucket that the metadata lacks.
	absent map[ident.UUID]absence
}

type backupMark struct {
	offset ident.Offset
	atMs   int64
	at     ident.Instant
	// completeByMs is that of the last request for a restore point that has had its upload.
	completeByMs int64
	// image is what was uploaded. It is nil before the first upload.
	image *metadata.Image
}

// lacksAccessOf reports whether the passwords or ACLs have changed since the upload.
func (m *backupMark) lacksAccessOf(image *metadata.Image) bool {
	return m.image != nil && (!m.image.SameACLs(image) || !m.image.SameScramCredentials(image))
}

// absence is when a topic was first missed.
type absence struct {
	since  ident.Instant
	offset ident.Offset
	// pinnedUntil delays the next attempt while restore points use some of its objects.
	pinnedUntil ident.Instant
}

func newKeeper(o *Options) *keeper {
	k := &keeper{o: o}
	k.forgetBackup()
	return k
}

// forgetBackup makes the next upload of the metadata due. It is safe for concurrent use.
func (k *keeper) forgetBackup() { k.backedUp.Store(&backupMark{offset: ident.UnknownOffset}) }

// backUpMetadata dates a backup by the arrival of its image. The controller writes a record every 500 ms, so a broker that has lost
// the quorum cannot advance the recovery point.
//
// A change of passwords or ACLs does not wait for the interval, because a restore of any point takes them from the newest backup.
func (k *keeper) backUpMetadata(ctx context.Context, image *observedImage) {
	interval, now := time.Duration(k.o.Config.BackupIntervalMillis)*time.Millisecond, k.o.Clock.Now()
	last, completeBy := k.backedUp.Load(), marks.BackupRequestOf(image.Image).CompleteByMs
	if completeBy > image.atMs {
		completeBy = last.completeByMs
	}
	urgent := last.offset == ident.UnknownOffset || completeBy != last.completeByMs ||
		last.lacksAccessOf(image.Image) && now >= k.accessAt
	due := now >= k.backUpAt || urgent && k.backupProblem.Load() == nil
	if interval == 0 || !due || image.offset == last.offset || marks.AwaitsImport(image.Image, k.o.Config.Restore != nil) {
		return
	}
	if err := points.UploadMetadata(ctx, k.o.Own, image.Image, k.o.ClusterID, image.atMs); err != nil {
		if k.backupProblem.Swap(problemOf(err)) == nil && ctx.Err() == nil {
			k.o.Logger.Warn("failed to back up the metadata; retrying", "error", err)
		}
		k.backUpAt = now.Add(min(interval, keeperRetry))
		return
	}
	k.backUpAt = now.Add(interval)
	// Constant changes keep the keeper uploading for at most a fifth of the time.
	k.accessAt = now.Add(max(accessPause, 5*k.o.Clock.Now().Sub(now)))
	k.backedUp.Store(&backupMark{offset: image.offset, atMs: image.atMs, at: image.at, completeByMs: completeBy, image: image.Image})
	k.backupProblem.Store(nil)
}

// removeDeletedTopics waits until a deletion can no longer be undone, then for the deletion delay, and for a metadata
// backup without the topic.
func (k *keeper) removeDeletedTopics(ctx context.Context, image *observedImage) {
	delay, now := cmp.Or(time.Duration(k.o.Config.DeletionDelayMillis)*time.Millisecond, defaultDeletionDelay), k.o.Clock.Now()
	if now < k.scanAt {
		return
	}
	k.scanAt = now.Add(min(max(delay/2, pollInterval), maxScanInterval))
	dirs, err := k.o.Own.Dirs(ctx, layout.TopicsDir)
	if err != nil {
		return // The check of the bucket reports it.
	}
	absent := map[ident.UUID]absence{}
	for _, dir := range dirs {
		if id, err := ident.ParseUUID(dir); err == nil {
			if _, exists := image.TopicByID(id); !exists && !deletedtopic.Has(image.Image, id) {
				absent[id] = cmp.Or(k.absent[id], absence{since: now, offset: image.offset})
			}
		}
	}
	k.absent = absent
	for id, missed := range absent {
		inBackup := k.o.Config.BackupIntervalMillis > 0 && k.backedUp.Load().offset < missed.offset
		if now.Sub(missed.since) < delay || inBackup || now < missed.pinnedUntil {
			continue
		}
		pinned, err := k.removeTopic(ctx, id, image.offset)
		if err != nil && ctx.Err() == nil {
			k.o.Logger.Warn("failed to remove the objects of a deleted topic; retrying", "topicID", id, "error", err)
		} else if pinned {
			missed.pinnedUntil = now.Add(k.o.pointKeeper().Period())
			absent[id] = missed
		}
	}
}

// removeTopic deletes the objects of a topic that the metadata lacks at an offset, and reports whether restore points
// keep some.
func (k *keeper) removeTopic(ctx context.Context, id ident.UUID, offset ident.Offset) (pinned bool, err error) {
	topic := objstore.WithPrefix(k.o.Own, layout.TopicDir(id))
	partitions, err := topic.Dirs(ctx, "")
	if err != nil {
		return false, err
	}
	if deleted, err := existedBy(ctx, topic, partitions, offset); !deleted {
		return false, err
	}
	for _, dir := range partitions {
		remains, err := archive.Remove(ctx, objstore.WithPrefix(topic, dir))
		if err != nil {
			return false, err
		}
		pinned = pinned || remains
	}
	k.o.Logger.Debug("removed the objects of a deleted topic", "topicID", id, "keptForRestorePoints", pinned)
	return pinned, nil
}

// existedBy tells a deleted topic from one that is newer than this broker's metadata. A leader writes a manifest before any other
// object, so a topic without one has only what restore points, an interrupted removal or a deposed leader have left.
func existedBy(ctx context.Context, topic objstore.Store, partitions []string, offset ident.Offset) (bool, error) {
	var err error
	for _, dir := range partitions {
		m, _, latestErr := archive.Latest(ctx, objstore.WithPrefix(topic, dir+"/"))
		if m != nil {
			return m.MetadataOffset <= offset, nil
		}
		err = errors.Join(err, latestErr)
	}
	return err == nil, err
}
