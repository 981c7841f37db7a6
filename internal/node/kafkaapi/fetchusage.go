package kafkaapi

import (
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

// countUsage attributes a consumer's response to its topics.
func (op *fetchOp) countUsage(errorCode int16) {
	op.req.CountTopic(activity.TopicUse{Failed: errorCode != 0})
	if op.withheld { // The throttle time counts for the topics that have records.
		for i := range op.results {
			if l := &op.results[i]; l.bytes > 0 {
				op.req.CountTopic(activity.TopicUse{Name: l.topic})
			}
		}
	}
	h := op.reader.handler
	h.zones.countConsumed(op.req, h.replicas.Image(), op.reader.rack, op.listed)
}

// offsetsIn counts the offsets from one on in runs of batches.
func offsetsIn(runs [][]byte, from ident.Offset) (n int64) {
	for _, run := range runs {
		for _, rest, h, err := batch.Next(run); err == nil; _, rest, h, err = batch.Next(rest) {
			n += int64(max(0, h.NextOffset()-max(h.BaseOffset, from)))
		}
	}
	return n
}

// usage returns a partition's part of a share group's response.
func (p *sharePartition) usage(topic string) activity.TopicUse {
	use := activity.TopicUse{Name: topic, Failed: p.Err != nil || p.ackErr != nil}
	for _, s := range p.Batches {
		use.Bytes += s.Size()
	}
	for _, locked := range p.Locked {
		use.Records += int64(locked.Last-locked.First) + 1
	}
	return use
}
