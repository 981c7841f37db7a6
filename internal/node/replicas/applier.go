package replicas

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/cleanscheduler"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/node/replicas/removal"
	"github.com/highwater-io/highwater/internal/node/replicas/throttle"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// applier makes the hosted replicas match the committed metadata. It alone publishes images and adds or removes
// replicas. Its entry points are apply, opened, applied, leftovers and checkFlushed, which take the mutex; the other
// methods require it.
type applier struct {
	env         *host.Env
	incarnation ident.UUID
	hasRelay    bool
	settings    *config.Live
	hosted      *hostedReplicas
	topics      *topicSettings
	tiers       *tiers
	checkpoints *logdir.Checkpoints
	openings    *openings
	removals    *removal.Remover

	// These are notified of changes.
	session    Session
	leaders    LeaderObserver
	slowLeader *slowLeader
	copying    *copying
	cleaner    *cleanscheduler.Cleaner
	keptEpoch  *keptEpoch

	// keeping limits the logs of deleted topics that are flushed concurrently.
	keeping chan struct{}

	activity loop.Activity
	progress imageProgress

	mu        sync.Mutex // taken before a replica's
	following bool       // an image has contained this incarnation's registration
	cleared   bool       // the data directory has been searched for strays
	throttled throttle.Lists
	// flushPageCache is the value of the live setting that the replicas have.
	flushPageCache bool
}

// apply creates, updates and removes replicas to match a committed image. Images that predate this
// incarnation's registration are stale and are not acted on; the first one that contains it is applied in full.
func (a *applier) apply(delta *metadata.Delta, image *metadata.Image) {
	a.activity.Begin()
	defer a.activity.Idle()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.progress.settled.Store(false)
	defer a.noteProgress()
	before := a.env.Image()
	a.env.SetImage(image)
	a.slowLeader.metadataChanged(delta, image)
	switch registered, ok := image.Broker(a.env.Config.NodeID); {
	case a.following:
		a.applyDelta(delta, image)
		if hostChanged(before, image, delta.ChangedBrokers()) {
			a.applyHosted(image)
		}
	case ok && registered.Incarnation == a.incarnation:
		a.following = true
		a.applyAll(image)
	}
	a.session.MetadataApplied(image, a.openings.firstDone())
	a.leaders.MetadataChanged(image)
}

func (a *applier) applyAll(image *metadata.Image) {
	a.cleaner.Reconfigure()
	a.openDeleted(image)
	for topic := range image.Topics() {
		for index := range topic.Partitions() {
			a.applyPartition(image, ident.TopicPartition{Topic: topic.ID, Index: index})
		}
	}
	a.openings.startFirst()
	if a.openings.firstDone() { // there are none
		a.clearUnclaimed(image)
	}
}

func (a *applier) applyDelta(delta *metadata.Delta, image *metadata.Image) {
	for _, topic := range delta.DeletedTopics() {
		for index := range topic.Partitions() {
			id := ident.TopicPartition{Topic: topic.ID, Index: index}
			a.applyPartition(image, id)
			a.removeUnopened(image, topic.Name, id)
		}
	}
	changed := delta.ChangedPartitions()
	for _, id := range changed {
		a.applyPartition(image, id)
		if topic, ok := image.TopicByID(id.Topic); ok {
			a.removeUnopened(image, topic.Name, id)
		}
	}
	for _, resource := range delta.ChangedConfigs() {
		topic, ok := image.Topic(resource.Name)
		switch {
		case resource.Type == metadata.ResourceBroker && a.configuredBy(resource.Name):
			a.applyHosted(image)
			a.cleaner.Reconfigure()
		case resource.Type == metadata.ResourceBroker && resource.Name == tenantlimit.ResourceName:
			a.applyHosted(image)
		case resource.Type == metadata.ResourceTopic && ok:
			for index := range topic.Partitions() {
				a.applyPartition(image, ident.TopicPartition{Topic: topic.ID, Index: index})
			}
		}
	}
	if len(delta.ChangedBrokers()) > 0 {
		// The brokers that may join an ISR have changed, which can advance a high watermark.
		a.hosted.each(func(r *Replica) {
			r.do(func(now ident.Instant, p *exec.Partition) { p.BrokersChanged(now) })
		})
	}
}

func (a *applier) applyHosted(image *metadata.Image) {
	a.hosted.each(func(r *Replica) { a.applyPartition(image, r.id) })
}

// configuredBy reports whether the configs of a broker resource apply to this broker.
func (a *applier) configuredBy(resource string) bool {
	return resource == metadata.ClusterDefault || resource == brokerconfig.ResourceName(a.env.Config.NodeID)
}

// applyPartition opens, updates or removes the local replica of a partition to match the image.
func (a *applier) applyPartition(image *metadata.Image, id ident.TopicPartition) {
	a.activity.Advance()
	topic, exists := image.TopicByID(id.Topic)
	var state *metadata.Partition
	if exists {
		state, exists = topic.Partition(id.Index)
	}
	mine := exists && slices.Contains(state.Replicas, a.env.Config.NodeID)
	r, hosted := a.hosted.get(id)
	if !mine {
		state = nil
	}
	a.copying.note(id, state)
	// A replica has another name than its topic if one image has both the deletion and its undo.
	if hosted && (!mine || r.topic != topic.Name) {
		a.removeReplica(image, r, exists)
		hosted = false
	}
	if mine && !hosted && a.env.Dir.Offline() == nil { // otherwise its requests get KAFKA_STORAGE_ERROR
		a.openings.open(topic.Name, id)
	}
	if !mine || !hosted {
		return
	}
	set := a.topics.sources(image, topic.Name)
	values, err := a.topics.parse(image, topic.Name)
	if err != nil {
		a.env.Logger.Warn("a topic config has an invalid value", "topic", topic.Name, "error", err)
	}
	flush := a.flushPolicyOf(image, state, values)
	if !flush.Always {
		a.keptEpoch.unflushed()
	}
	throttled := a.throttled.Lookup(set.Topic, a.env.Config.NodeID, id.Index)
	link, tiering := mirrorlink.Of(image, topic.Name), a.tiers.policy(image, topic.Name, values)
	undo, undone := deletedtopic.UndoOf(image, id.Topic)
	relayed := values.Relay && a.mayRelay(state, flush.Always)
	quota := sizeQuota(tenantlimit.QuotaOf(image, topic, values))
	r.do(func(now ident.Instant, p *exec.Partition) {
		p.Mirror().SetState(link.State)
		p.Tiers().Configure(now, tiering)
		p.SetProduceLimits(exec.ProduceLimits{
			MaxMessageBytes: int(values.MaxMessageBytes), MaxRecordBytes: int(values.MaxDecompressedMessageBytes),
			TimestampAfterMaxMs: values.TimestampAfterMaxMs, TimestampBeforeMaxMs: values.TimestampBeforeMaxMs,
			Compression: values.Compression,
		})
		p.Flusher().SetPolicy(now, flush)
		r.quota = quota
		if err := p.Log().SetSettings(quota.fit(a.topics.fittedLogSettings(set, values), p.Log().Size())); err != nil {
			a.env.Logger.Warn("failed to apply a topic's log settings", "topic", topic.Name, "error", err)
		}
		r.scheduleRoll()
		before := p.Core().Role()
		p.ApplyMetadata(now, replication.MetadataChanged{
			Leader: state.Leader, LeaderEpoch: state.LeaderEpoch, PartitionEpoch: state.PartitionEpoch,
			Replicas: state.Replicas, ISR: state.ISR, ELR: state.ELR,
			Recovering: state.RecoveryState == metadata.Recovering, Lost: a.lostReplicas(state),
			Verify: state.Verifier() == a.env.Config.NodeID,
			MinISR: state.EffectiveMinISR(int(values.MinInsyncReplicas)),
		})
		if undone {
			committed := func(producerID int64) bool { return undo.Committed(image, id.Topic, producerID) }
			p.EndTransactionsBefore(now, a.env.Clock.WallMillis(), undo.FirstEpoch, committed)
		}
		r.leadershipWait.changed(now, before, p.Core().Role())
		r.setThrottled(throttled)
		r.setRelayed(relayed)
	})
}

// opened receives the result of an opening, and applies the current image to the partition.
func (a *applier) opened(o *opening, r *Replica, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	defer a.noteProgress()
	q := a.openings
	delete(q.inProgress, o.dir)
	if o.first {
		q.waiting--
	}
	image := a.env.Image()
	switch {
	case r != nil:
		a.hosted.add(r)
		if failure := a.env.Dir.Offline(); failure != nil {
			r.failDir(failure) // offlineLoop may have run before the replica was added
		}
	case errors.Is(err, errOffline):
	default:
		a.env.TakeOffline(fmt.Errorf("open the replica %s-%d: %w", o.topic, o.id.Index, err))
	}
	a.applyDirectory(image, o.topic, o.id)
	if r == nil {
		a.removeUnopened(image, o.topic, o.id)
	}
	if o.first && q.firstDone() {
		a.firstOpened(image)
	}
}

// applyDirectory applies the image to a partition, and to that of a recreated topic which waited for the same
// directory. applier.mu is held.
func (a *applier) applyDirectory(image *metadata.Image, topic string, id ident.TopicPartition) {
	a.applyPartition(image, id)
	if recreated, ok := image.Topic(topic); ok && recreated.ID != id.Topic {
		if _, ok := recreated.Partition(id.Index); ok {
			a.applyPartition(image, ident.TopicPartition{Topic: recreated.ID, Index: id.Index})
		}
	}
}

// firstOpened completes the startup once the initial logs are open. applier.mu is held.
func (a *applier) firstOpened(image *metadata.Image) {
	if logs, bytes, took := a.openings.progress.end(); bytes > 0 && a.env.Dir.Offline() == nil {
		a.env.Logger.Info("log recovery completed", "logs", logs, "bytes", bytes, "took", took.Round(time.Millisecond))
	}
	a.clearUnclaimed(image)
	a.session.MetadataApplied(image, true)
}

// clearUnclaimed removes what the previous process has left, and no initial log has taken over. applier.mu is held.
func (a *applier) clearUnclaimed(image *metadata.Image) {
	a.clearStrays(image)
	a.openings.opener.ends.ReleaseUnclaimed()
}

// lostReplicas returns the replicas that have reported corrupt records.
//
// This node's replica also counts if it is the only one and was on a volume that has been replaced: it then assigns
// itself to the new directory, and the controller elects it. With other replicas it must not, because an empty leader
// would truncate them; the controller records the new directory when it rejoins the ISR.
func (a *applier) lostReplicas(p *metadata.Partition) (lost []ident.NodeID) {
	for i, dir := range p.Directories {
		replaced := len(p.Replicas) == 1 && !dir.IsReserved() && dir != a.env.Config.DirectoryID
		if dir == ident.LostDirectory || replaced {
			lost = append(lost, p.Replicas[i])
		}
	}
	return lost
}

// noteProgress is called with applier.mu held.
func (a *applier) noteProgress() { a.progress.advance(a.following && len(a.openings.inProgress) == 0) }
