package kafkaapi

import (
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// producerPriorityFor is how long after a Produce request the consumers of old records yield to other requests. Yielding
// costs them about a sixth more CPU, so they do not on a broker without producers.
const producerPriorityFor = time.Second

// producerPriority records whether the broker has producers to protect.
type producerPriority struct{ until atomic.Int64 }

func (p *producerPriority) extend(now ident.Instant) {
	p.until.Store(int64(now.Add(producerPriorityFor)))
}

func (p *producerPriority) applies(now ident.Instant) bool { return int64(now) < p.until.Load() }

// deferToProducers marks the old records of a consumer's response as wire.Segment.Background. Followers keep their priority,
// because one that catches up restores a replica.
func (op *fetchOp) deferToProducers() {
	h := op.reader.handler
	if !op.reader.consumer || !h.producers.applies(h.clock.Now()) {
		return
	}
	for i := range op.results {
		if l := &op.results[i]; l.records != nil && l.records.Unverified() {
			for s := range l.response.Records {
				l.response.Records[s].Background = true
			}
		}
	}
}
