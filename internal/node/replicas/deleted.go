package replicas

import (
	"path/filepath"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/replicas/removal"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// keepReplica ends the replica of a deleted topic, and keeps its directory so that the deletion can be undone. The log
// is flushed in the background, while a new replica in the same directory waits. applier.mu is held.
func (a *applier) keepReplica(r *Replica, crashed bool) {
	a.hosted.remove(r)
	r.end(func(now ident.Instant, p *exec.Partition) { p.Stop(now) })
	a.openings.occupy(r.topic, r.id, r.dir)
	a.removals.Go(func() {
		a.keeping <- struct{}{}
		kept, err := r.closeStopped()
		kept.Suspect = kept.Suspect || crashed
		if err == nil {
			err = a.removals.Keep(r.topic, r.id, kept)
		}
		<-a.keeping
		a.mu.Lock()
		defer a.mu.Unlock()
		if err == nil {
			a.env.Logger.Info("keeping the replica of a deleted topic", "topic", r.topic, "index", r.id.Index, "bytes", kept.Bytes)
		} else {
			a.env.Logger.Error("failed to keep the replica of a deleted topic", "topic", r.topic, "index", r.id.Index, "error", err)
			a.checkpoints.Remove(r.topic, r.id.Index)
			a.deleteReplica(r, removal.TopicDeleted)
		}
		a.release(r)
	})
}

// closeStopped flushes and closes the log of a replica that has stopped. Nothing writes to its directory afterwards.
func (r *Replica) closeStopped() (removal.Kept, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.partition.Log()
	kept := removal.Kept{HighWatermark: r.partition.HighWatermark(), Bytes: l.Size(), Suspect: len(l.Damage()) > 0}
	for _, marker := range l.Producers().AbortMarkers() {
		kept.Open = append(kept.Open, marker.ProducerID)
	}
	err := l.Close()
	l.BeginAbandon().Wait() // for a flush that had begun
	kept.RecoveryPoint, kept.LogStart, kept.CleanOffset = l.FlushedOffset(), l.DurableStartOffset(), l.CleanOffset()
	return kept, err
}

// openDeleted opens the logs of the topics that were deleted while this broker was down, or just before. Recovery
// verifies them, and opened then passes them to keepReplica. It must precede the openings of existing topics, which may
// want the same directories. applier.mu is held.
func (a *applier) openDeleted(image *metadata.Image) {
	if err := a.removals.KeepStrays(image); err != nil {
		a.env.Logger.Error("failed to search the data directory for replicas of deleted topics", "error", err)
	}
	for _, t := range deletedtopic.All(image) {
		if !slices.Contains(t.Brokers, a.env.Config.NodeID) || a.env.Dir.Offline() != nil {
			continue
		}
		for index := range t.Partitions {
			a.activity.Advance()
			dir := filepath.Join(a.env.Config.DataDir, log.DirName(t.Name, index))
			if found, err := logdir.TopicOf(a.env.Dir, dir); err == nil && found == t.ID {
				a.openings.open(t.Name, ident.TopicPartition{Topic: t.ID, Index: index})
			}
		}
	}
}

// applied implements removal.Custodian.Applied.
func (a *applier) applied() removal.Applied {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.following || !a.openings.firstDone() {
		return removal.Applied{}
	}
	busy := map[ident.UUID]bool{}
	for _, o := range a.openings.inProgress {
		busy[o.id.Topic] = true
	}
	return removal.Applied{Image: a.env.Image(), Busy: busy}
}

var keptBytesDesc = prometheus.NewDesc("highwater_deleted_topic_bytes",
	"Bytes of the replicas that this broker keeps of deleted topics, so that the deletions can be undone.", nil, nil)

// keptCollector reports the kept replicas at each scrape.
type keptCollector struct{ bytes func() int64 }

// Describe implements prometheus.Collector.
func (keptCollector) Describe(out chan<- *prometheus.Desc) { out <- keptBytesDesc }

// Collect implements prometheus.Collector.
func (c keptCollector) Collect(out chan<- prometheus.Metric) {
	out <- prometheus.MustNewConstMetric(keptBytesDesc, prometheus.GaugeValue, float64(c.bytes()))
}
