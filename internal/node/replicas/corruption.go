package replicas

import (
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// corruptionUpdate has the changes to a replica's corrupt records that drain has collected.
type corruptionUpdate struct {
	ranges       []log.Damage
	quarantined  *log.Quarantined
	reReplicated *exec.Refilled
}

// reportCorruption logs the detection and repair of corrupt records, and emits node events for them.
func (r *Replica) reportCorruption(update corruptionUpdate) {
	fact := func(kind string, from, to ident.Offset, message string) {
		r.env.Facts.Add(nodeapi.Fact{
			Kind: kind, Time: r.env.Clock.Wall().UTC(), TopicID: r.id.Topic, Topic: r.topic, Index: r.id.Index,
			Replica: r.env.Config.NodeID, From: from, To: to, Message: message,
		})
	}
	if len(update.ranges) == 0 && update.quarantined == nil && update.reReplicated == nil {
		return
	}
	logger := r.env.Logger.With("topic", r.topic, "index", r.id.Index, "dir", r.dir)
	for _, d := range update.ranges {
		logger.Error("found corrupt records, which will not be served; "+
			"the replica leaves the ISR and re-replicates them, "+
			"or serves its intact records if no other replica is in sync",
			"from", d.From, "to", d.To, "error", d.Err)
		fact(nodeapi.ReplicaDamaged, d.From, d.To, d.String())
	}
	if q := update.quarantined; q != nil {
		logger.Warn("renamed the corrupt segments and all later ones to *.quarantine; "+
			"they will be deleted after re-replication from the leader",
			"from", q.From, "to", q.To, "segments", len(q.Segments), "bytes", q.Bytes)
	}
	if q := update.reReplicated; q != nil {
		logger.Info("re-replicated the corrupt records and deleted the quarantined segments",
			"from", q.From, "to", q.To, "bytes", q.Bytes)
		message := fmt.Sprintf("re-replicated offsets %d to %d from the leader", q.From, q.To-1)
		fact(nodeapi.ReplicaRefilled, q.From, q.To, message)
	}
}

// suspect queues a check of the segment that an error names. It is for lookups that run outside the mutex.
func (r *Replica) suspect(err error) {
	r.do(func(_ ident.Instant, p *exec.Partition) { p.Scrubber().Suspect(err) })
}
