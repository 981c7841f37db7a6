package removal

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	custodyInterval = 250 * time.Millisecond
	// reportTimeout also limits how long an unreachable controller delays the dropping of replicas.
	reportTimeout = time.Second
	// maxNotes keeps a request within one batch of the metadata log.
	maxNotes = 100

	// Kept replicas are dropped while less than this is free beyond the reserve: a share of a small volume.
	minFreePercent, minFreeBytes = 10, 8 << 30
)

// Applied is the metadata that the replicas follow.
type Applied struct {
	// Image is nil until the logs that existed at startup are open.
	Image *metadata.Image
	// Busy has the topics with a log that is being opened or closed.
	Busy map[ident.UUID]bool
}

// Custodian looks after the kept replicas of deleted topics: it reports them to the controller, and deletes them when
// the metadata no longer keeps their topic or the volume fills. Run is its only goroutine, so it never offers a replica
// and drops it concurrently.
type Custodian struct {
	Remover *Remover
	Applied func() Applied
	// Hosted reports whether a partition's log is open.
	Hosted  func(ident.TopicPartition) bool
	Request func(context.Context, kmsg.Request) (kmsg.Response, error)
	// Dropped counts the bytes that were dropped for space.
	Dropped prometheus.Counter

	// reported is the input of the last pass that found nothing to report.
	reported reportInput
	// withdrawn has the deletions, by their offset, whose replicas are reported as absent so that they can be dropped.
	withdrawn map[ident.Offset]bool
}

// reportInput has what the reports depend on.
type reportInput struct {
	topics, notes, requests metadata.Config
	keptChanges             int
}

// Run returns when ctx ends.
func (c *Custodian) Run(ctx context.Context) {
	ticker := time.NewTicker(custodyInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			c.pass(ctx)
		}
	}
}

func (c *Custodian) pass(ctx context.Context) {
	// The directories are read first, so that the image is at least as new as their deletions.
	kept, _ := c.Remover.allKept()
	if len(kept) == 0 && deletedtopic.Records(c.Remover.env.Image()).Len() == 0 {
		return
	}
	applied := c.Applied()
	if applied.Image == nil {
		return
	}
	for id, k := range kept {
		awaitsAttach := c.Remover.env.Assigned(applied.Image, id) && !c.Hosted(id)
		if !deletedtopic.Has(applied.Image, id.Topic) && !awaitsAttach {
			c.Remover.dropKept(k)
		}
	}
	c.relieve(applied.Image, kept)
	c.report(ctx, applied)
}

// relieve drops replicas, the oldest first, if the volume is filling up. Those that a restore counts on come last, and
// are only withdrawn: an undo that used their offer would elect an empty leader.
func (c *Custodian) relieve(image *metadata.Image, kept map[ident.TopicPartition]*keptDir) {
	if c.dropWithdrawn(image, kept) { // kept is outdated.
		return
	}
	missing := c.missingBytes()
	if missing <= 0 || c.Remover.deleting() { // A deletion in progress may free enough.
		return
	}
	var offered []deletedtopic.Topic
	requested := deletedtopic.Requested(image)
	for _, t := range deletedtopic.All(image) {
		if h, _ := t.Holding(image, c.Remover.env.Config.NodeID); requested[t.ID] || h.OfferedIn != 0 {
			offered = append(offered, t)
		} else if missing -= c.drop(t, kept); missing <= 0 {
			return
		}
	}
	if c.withdrawn == nil {
		c.withdrawn = map[ident.Offset]bool{}
	}
	for _, t := range offered {
		if dirs, bytes := keptOf(t, kept); len(dirs) > 0 && missing > 0 {
			c.withdrawn[t.Offset] = true
			c.reported = reportInput{}
			missing -= bytes
		}
	}
}

// dropWithdrawn drops the replicas whose withdrawal is in the metadata. It spares those of a topic that was restored first.
func (c *Custodian) dropWithdrawn(image *metadata.Image, kept map[ident.TopicPartition]*keptDir) (dropped bool) {
	if len(c.withdrawn) == 0 {
		return false
	}
	unconfirmed := map[ident.Offset]bool{}
	for _, t := range deletedtopic.All(image) {
		if !c.withdrawn[t.Offset] {
			continue
		}
		if h, reported := t.Holding(image, c.Remover.env.Config.NodeID); reported && strings.Trim(h.Replicas, string(deletedtopic.Absent)) == "" {
			c.drop(t, kept)
			dropped = true
		} else {
			unconfirmed[t.Offset] = true
		}
	}
	c.withdrawn = unconfirmed
	return dropped
}

// drop deletes a topic's replicas for space, and returns their size.
func (c *Custodian) drop(t deletedtopic.Topic, kept map[ident.TopicPartition]*keptDir) int64 {
	dirs, bytes := keptOf(t, kept)
	if len(dirs) == 0 {
		return 0
	}
	for _, k := range dirs {
		c.Remover.dropKept(k)
	}
	c.Dropped.Add(float64(bytes))
	c.Remover.env.Logger.Warn("dropped the replicas of a deleted topic before the end of its grace period, because the volume is filling up",
		"topic", t.Name, "topicId", t.ID, "replicas", len(dirs), "bytes", bytes)
	return bytes
}

func keptOf(t deletedtopic.Topic, kept map[ident.TopicPartition]*keptDir) (dirs []*keptDir, bytes int64) {
	for index := range t.Partitions {
		if k := kept[ident.TopicPartition{Topic: t.ID, Index: index}]; k != nil {
			dirs = append(dirs, k)
			bytes += k.Bytes
		}
	}
	return dirs, bytes
}

// missingBytes returns how much more should be free. A full volume, which can also mean a quota, needs all it can get.
func (c *Custodian) missingBytes() int64 {
	dir := c.Remover.env.Dir
	if failure := dir.Problem(); failure != nil {
		if failure.Reason == nodeapi.DiskFull {
			return math.MaxInt64
		}
		return 0
	}
	space, err := dir.Space(dir.Path())
	if err != nil || space.TotalBytes <= 0 {
		return 0
	}
	return min(space.TotalBytes/100*minFreePercent, minFreeBytes) - (space.FreeBytes - dir.MinFreeBytes())
}

// report sends the holdings that differ from those in the metadata.
func (c *Custodian) report(ctx context.Context, applied Applied) {
	env, image := c.Remover.env, applied.Image
	kept, changes := c.Remover.allKept() // after Applied, so that it has all replicas of the topics that are not busy
	input := reportInput{
		deletedtopic.Records(image), deletedtopic.Notes(image), image.Config(metadata.ResourceBroker, marks.BackupResource), changes,
	}
	self, registered := image.Broker(env.Config.NodeID)
	if input == c.reported || !registered {
		return
	}
	var notes []deletedtopic.Note
	settled, requested := true, deletedtopic.Requested(image)
	for _, t := range deletedtopic.All(image) {
		if !slices.Contains(t.Brokers, self.ID) {
			continue
		}
		if applied.Busy[t.ID] {
			settled = false
			continue
		}
		available := kept
		if c.withdrawn[t.Offset] {
			available = nil
		} else if requested[t.ID] { // An undo relies on the offer.
			dirs, _ := keptOf(t, kept)
			for _, k := range dirs {
				kept[k.id] = c.Remover.verify(k)
			}
		}
		h := holdingOf(t, t.Assignment(image), self.ID, available)
		if requested[t.ID] && env.Dir.Offline() == nil {
			h.OfferedIn = self.Epoch
		}
		if stored, found := t.Holding(image, self.ID); !found || !stored.Equal(h) {
			notes = append(notes, t.HoldingNote(self.ID, h))
		}
	}
	if len(notes) > 0 {
		c.send(ctx, notes[:min(len(notes), maxNotes)])
	} else if settled {
		c.reported = input
	}
}

func (c *Custodian) send(ctx context.Context, notes []deletedtopic.Note) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	response, err := c.Request(ctx, deletedtopic.Request(notes...))
	if err == nil {
		for _, r := range response.(*kmsg.IncrementalAlterConfigsResponse).Resources {
			err = kerr.ErrorForCode(r.ErrorCode)
		}
	}
	if err != nil {
		c.Remover.env.Logger.Debug("failed to report the replicas of deleted topics; retrying", "error", err)
	}
}

func holdingOf(t deletedtopic.Topic, partitions []deletedtopic.Partition, self ident.NodeID, kept map[ident.TopicPartition]*keptDir) deletedtopic.Holding {
	var h deletedtopic.Holding
	var states []byte
	for index, p := range partitions {
		if !slices.Contains(p.Replicas, self) {
			continue
		}
		k := kept[ident.TopicPartition{Topic: t.ID, Index: int32(index)}]
		switch {
		case k == nil:
			states = append(states, deletedtopic.Absent)
			continue
		case k.Suspect:
			states = append(states, deletedtopic.Suspect)
		case k.changed:
			states = append(states, deletedtopic.Corrupt)
		default:
			states = append(states, deletedtopic.Intact)
		}
		h.Bytes += k.Bytes
		h.Open = append(h.Open, k.Open...)
	}
	slices.Sort(h.Open)
	if h.Open = slices.Compact(h.Open); len(h.Open) > deletedtopic.MaxOpen {
		h.Open = append(h.Open[:deletedtopic.MaxOpen], deletedtopic.UnlistedProducer)
	}
	h.Replicas = string(states)
	return h
}
