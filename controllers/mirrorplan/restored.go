package mirrorplan

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// holes is what is known of the offsets that a restore has skipped in a topic. The higher value takes precedence.
type holes int

const (
	noHoles holes = iota
	// listedHoles are part of their partitions' MissingHead.
	listedHoles
	// unlistedHoles may be anywhere, so only a resync ends them.
	unlistedHoles
)

const (
	unlistedText = "a restore may have skipped records that the ReplicaSet's status.restore.missing does not list; " +
		"kubectl highwater mirror verify finds them"
	unlistedProblem = unlistedText + ", and spec.resync copies the whole topic again"
)

// addRestoreLosses extends each partition's MissingHead to span the offsets that a restore has skipped.
// Leaders cannot report those, because compaction leaves the same holes.
func (o Observed) addRestoreLosses() {
	copiedSince := func(topic *metadata.Topic) bool {
		link := mirrorlink.Of(o.Image, topic.Name)
		return link.Recopy && link.State == mirrorlink.Discarding || link.SeededAtMs > marks.SourceOf(o.Image, topic.Name).AtMs
	}
	losses := marks.Losses(o.Image)
	if len(losses) >= marks.MaxLosses {
		for topic := range o.Image.Topics() {
			// The losses of single topics can fill the list of a cluster that was never restored.
			if marks.SourceOf(o.Image, topic.Name) != (marks.RestoreSource{}) && !copiedSince(topic) {
				o.holes[topic.ID] = unlistedHoles
			}
		}
	}
	for _, loss := range losses {
		if topic, exists := o.Image.TopicByID(loss.Topic); loss.Kind == marks.LostOffsets && exists && !copiedSince(topic) {
			o.addHole(ident.TopicPartition{Topic: topic.ID, Index: loss.Partition}, nodeapi.OffsetRange{From: loss.From, To: loss.Below})
		}
	}
}

func (o Observed) addHole(id ident.TopicPartition, hole nodeapi.OffsetRange) {
	p := o.progress[id]
	if p != nil && hole.To <= p.LogStart {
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
