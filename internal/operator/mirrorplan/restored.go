package mirrorplan

import (
	"regexp"
	"slices"
	"strconv"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
)

// skippedRange matches an entry of status.restore.missing. A partition that lost all offsets is simply copied again.
var skippedRange = regexp.MustCompile(`^(\S+)-(\d{1,9}) offsets (\d{1,18})-(\d{1,18})$`)

// holes is what is known of the offsets that a restore has skipped in a topic. The higher value takes precedence.
type holes int

const (
	noHoles holes = iota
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
)

// holesOf falls back on the link. Unlike the status, it stays with the records when the ReplicaSet is recreated on its
// volumes, or restored again.
func (o Observed) holesOf(t *Topic) holes {
	known := o.holes[t.Local.ID]
	if known == noHoles && t.Link.Recopy && t.Link.State != mirrorlink.Discarding {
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
	if set.Status.Restore == nil {
		return
	}
	copiedSince := func(topic string) bool {
		link := mirrorlink.Of(o.Image, topic)
		return link.Recopy && link.State == mirrorlink.Discarding || link.SeededAtMs > set.CreationTimestamp.UnixMilli()
	}
	if len(set.Status.Restore.Missing) >= nodeapi.MaxRestoreLosses { // The list may be truncated.
		for topic := range o.Image.Topics() {
			if !copiedSince(topic.Name) {
				o.holes[topic.ID] = unlistedHoles
			}
		}
	}
	for _, entry := range set.Status.Restore.Missing {
		match := skippedRange.FindStringSubmatch(entry)
		if match == nil {
			continue
		}
		topic, exists := o.Image.Topic(match[1])
		if !exists || copiedSince(topic.Name) {
			continue
		}
		number := func(i int) int64 {
			n, _ := strconv.ParseInt(match[i], 10, 64) // The pattern has validated it.
			return n
		}
		o.addHole(ident.TopicPartition{Topic: topic.ID, Index: int32(number(2))},
			nodeapi.OffsetRange{From: ident.Offset(number(3)), To: ident.Offset(number(4) + 1)})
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
