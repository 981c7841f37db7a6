package mirrorplan

import (
	"cmp"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/kafka/restoremark"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
)

// holes is what is known of the offsets that a restore has skipped in a topic. The higher value takes precedence.
type holes int

const (
	noHoles holes = iota
	// unknownHoles may exist, because no broker has read the list in the bucket yet.
	unknownHoles
	// deletedHoles all lie below the log start by now.
	deletedHoles
	// listedHoles are part of their partitions' MissingHead.
	listedHoles
	// unlistedHoles may be anywhere, so only a resync ends them.
	unlistedHoles
)

func (h holes) remain() bool { return h >= listedHoles }

const (
	unlistedText = "a restore may have skipped records that the ReplicaSet's status.restore.missing does not list; " +
		"kubectl highwater mirror verify finds them"
	unlistedProblem = unlistedText + ", and spec.resync copies the whole topic again"
	unknownText     = "a broker to read from the bucket what the restore has skipped; " +
		"see the ReplicaSet's condition BucketAvailable"
)

// holesOf falls back on the link, which needs neither the status nor the bucket.
func (o Observed) holesOf(t *Topic) holes {
	known := o.holes[t.Local.ID]
	if known <= unknownHoles && t.Link.Recopy && t.Link.State != mirrorlink.Discarding {
		return unlistedHoles
	}
	return known
}

// holesChanged reports whether the link has to record or forget holes. That takes every partition's log start.
func (t *Topic) holesChanged() bool {
	return t.holes != noHoles && t.holes.remain() != t.Link.Recopy && !slices.Contains(t.Progress, nil)
}

// AddRestoreLosses extends each partition's MissingHead to span the offsets that the ReplicaSet's restore has skipped.
// Leaders cannot report those, because compaction leaves the same holes.
func (o Observed) AddRestoreLosses(set *hwv1alpha1.ReplicaSet) {
	entries := slices.Clone(set.Status.Restore.GetMissing())
	unread, known := false, set.Status.Restore != nil && set.Status.Restore.CompletedAt != nil
	for _, report := range o.Reports { // A ReplicaSet that is recreated on its volumes has no such status.
		entries = append(entries, report.RestoreLosses...)
		unread = unread || report.RestoreLossesUnread
		known = known || !report.RestoreLossesUnread && len(report.Partitions) > 0 // A leader has loaded the metadata.
	}
	slices.Sort(entries)
	entries = slices.Compact(entries)
	backup, _ := restoremark.Imported(o.Image)
	restoredMs := cmp.Or(backup.AtMs, set.CreationTimestamp.UnixMilli())
	copiedSince := func(topic string) bool {
		link := mirrorlink.Of(o.Image, topic)
		return link.Recopy && link.State == mirrorlink.Discarding || link.SeededAtMs > restoredMs
	}
	markAll := func(h holes) {
		for topic := range o.Image.Topics() {
			if !copiedSince(topic.Name) {
				o.holes[topic.ID] = h
			}
		}
	}
	if len(entries) >= nodeapi.MaxRestoreLosses { // The list may be truncated.
		markAll(unlistedHoles)
	} else if unread && !known {
		markAll(unknownHoles)
	}
	for _, entry := range entries {
		name, index, hole, isHole := nodeapi.ParseRestoreLoss(entry)
		if topic, exists := o.Image.Topic(name); isHole && exists && !copiedSince(name) {
			o.addHole(ident.TopicPartition{Topic: topic.ID, Index: index}, hole)
		}
	}
}

func (o Observed) addHole(id ident.TopicPartition, hole nodeapi.OffsetRange) {
	p := o.progress[id]
	if p != nil && hole.To <= p.LogStart {
		o.holes[id.Topic] = max(o.holes[id.Topic], deletedHoles)
		return
	}
	o.holes[id.Topic] = max(o.holes[id.Topic], listedHoles)
	if p == nil {
		return
	}
	if head := p.MissingHead; head != nil {
		hole = nodeapi.OffsetRange{From: min(hole.From, head.From), To: max(hole.To, head.To)}
	}
	extended := *p
	extended.MissingHead = &hole
	o.progress[id] = &extended
}
