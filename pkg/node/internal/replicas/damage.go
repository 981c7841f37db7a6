package replicas

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/nodefact"
)

// damageNews is what drain found about damaged records of a replica.
type damageNews struct {
	damage      []log.Damage
	quarantined *log.Quarantined
	refilled    *exec.Refilled
}

// reportCorruption logs the detection and repair of corrupt records, and emits node events for them.
func (r *Replica) reportCorruption(news damageNews) {
	fact := func(kind string, from, to ident.Offset, message string) {
		r.env.Facts.Add(nodefact.Fact{
			Kind: kind, Time: r.env.Clock.Wall().UTC(), TopicID: r.id.Topic, Topic: r.topic, Index: r.id.Index,
			Replica: r.env.Config.NodeID, From: from, To: to, Message: message,
		})
	}
	if len(news.damage) == 0 && news.quarantined == nil && news.refilled == nil {
		return
	}
	logger := r.env.Logger.With("topic", r.topic, "index", r.id.Index, "dir", r.dir)
	for _, d := range news.damage {
		logger.Error("found corrupt records, which will not be served; the replica leaves the ISR and re-replicates them, "+
			"or serves its intact records if no other replica is in sync", "from", d.From, "to", d.To, "error", d.Err)
		fact(nodefact.ReplicaDamaged, d.From, d.To, d.String())
	}
	if q := news.quarantined; q != nil {
		logger.Warn("renamed the corrupt segments and all later ones to *.quarantine; "+
			"they will be deleted after re-replication from the leader", "from", q.From, "to", q.To, "segments", len(q.Segments), "bytes", q.Bytes)
	}
	if q := news.refilled; q != nil {
		logger.Info("re-replicated the corrupt records and deleted the quarantined segments", "from", q.From, "to", q.To, "bytes", q.Bytes)
		fact(nodefact.ReplicaRefilled, q.From, q.To, fmt.Sprintf("re-replicated offsets %d to %d from the leader", q.From, q.To-1))
	}
}

// suspect has the segment checked that an error of a look-up beside the executor names.
func (r *Replica) suspect(err error) {
	r.do(func(_ ident.Instant, p *exec.Partition) { p.Suspect(err) })
}
