package mirrorplan

import (
	"regexp"
	"strconv"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
)

// skippedRange matches an entry of status.restore.missing. A partition that lost all offsets is simply copied again.
var skippedRange = regexp.MustCompile(`^(\S+)-(\d{1,9}) offsets (\d{1,18})-(\d{1,18})$`)

// AddRestoreLosses extends each partition's MissingHead to span the offsets that the ReplicaSet's restore has skipped.
// Leaders cannot report those, because compaction leaves the same holes.
func (o Observed) AddRestoreLosses(set *hwv1alpha1.ReplicaSet) {
	if set.Status.Restore == nil {
		return
	}
	for _, entry := range set.Status.Restore.Missing {
		match := skippedRange.FindStringSubmatch(entry)
		if match == nil {
			continue
		}
		topic, exists := o.Image.Topic(match[1])
		link := mirrorlink.Of(o.Image, match[1])
		copiedAgain := link.Recopy && link.State == mirrorlink.Discarding ||
			link.SeededAtMs > set.CreationTimestamp.UnixMilli()
		if !exists || copiedAgain {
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
		return
	}
	o.holed[id.Topic] = true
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
