package exec

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// LogStartCheckpointed reports the log start in log-start-offset-checkpoint; see PartitionConfig.CheckpointApart.
func (p *Partition) LogStartCheckpointed(now ident.Instant, start ident.Offset) {
	if p.tiers.both.Attached() { // That file then has only the local start.
		start = p.StartOffset()
	}
	p.step(now, replication.LogStartCheckpointed{Start: start})
}

// noteLogStart reports a new log start, and the deletions that it completes, once a flush has covered it. If they were
// reported earlier, a crash could bring back the deleted records; see log.DurableStartOffset.
func (p *Partition) noteLogStart(now ident.Instant) {
	durable := p.log.DurableStartOffset()
	if durable != p.start {
		p.start = durable
		p.outputs.LogStart = true
		if !p.checkpointApart {
			p.LogStartCheckpointed(now, durable)
		}
	}
	waiting := p.deleted[:0]
	for _, d := range p.deleted {
		switch {
		case d.Code != replication.None || d.LowWatermark <= durable:
		case p.health.failure != nil:
			d.Code, d.LowWatermark = replication.KafkaStorageError, ident.UnknownOffset
		case p.health.closed:
			d.Code, d.LowWatermark = replication.NotLeaderOrFollower, ident.UnknownOffset
		default:
			waiting = append(waiting, d)
			continue
		}
		p.outputs.Deleted = append(p.outputs.Deleted, d)
	}
	p.deleted = waiting
}
