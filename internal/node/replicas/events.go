package replicas

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// reportFact turns a finding of the core into a node event, a log message or a metric. The mutex is not held.
func (r *Replica) reportFact(f replication.Fact) {
	kind := nodeapi.ISRChange
	switch f.Kind {
	case replication.ISRShrunk, replication.ISRExpanded: // countISRChange counts them
	case replication.ReplicaReset:
		kind = nodeapi.ReplicaReset
		r.env.Logger.Warn("reset the replica to the leader's log start offset",
			"topic", r.topic, "index", r.id.Index, "from", f.From, "to", f.To)
	case replication.MissedTombstones:
		kind, f.Reason = nodeapi.ReplicaReset, nodeapi.MissedTombstones
		r.env.Logger.Warn("emptied the replica to copy the leader's log, "+
			"because the leader has removed tombstones that it never fetched",
			"topic", r.topic, "index", r.id.Index, "from", f.From, "to", f.To)
	case replication.KeptForCorruptLeader:
		r.env.Logger.Error("stopped replicating instead of truncating, because the leader is corrupt "+
			"and this replica may have the only intact copy; see the documentation on corrupt records",
			"topic", r.topic, "index", r.id.Index, "end", f.From, "divergence", f.To)
		return
	case replication.TruncatedBelowHW:
		r.env.Logger.Warn("truncated records below the high watermark because the leader does not have them",
			"topic", r.topic, "index", r.id.Index, "from", f.From, "to", f.To)
		return
	case replication.ISRChangeRefused:
		r.services.metrics.isr.rejected.Inc()
		r.env.Logger.Info("the controller rejected an ISR change", "topic", r.topic, "index", r.id.Index,
			"replica", f.Replica, "code", kerr.ErrorForCode(int16(f.Code)))
		return
	}
	r.env.Facts.Add(nodeapi.Fact{
		Kind: kind, Time: r.env.Clock.Wall().UTC(), TopicID: r.id.Topic, Topic: r.topic, Index: r.id.Index,
		LeaderEpoch: f.LeaderEpoch, PartitionEpoch: f.PartitionEpoch, Replica: f.Replica,
		Reason: string(f.Reason), LagOffsets: f.LagOffsets, LagMillis: f.LagTime.Milliseconds(),
	})
}
