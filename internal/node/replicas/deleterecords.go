package replicas

import (
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

type completedDelete struct {
	done   func(replication.Deletion)
	result replication.Deletion
}

// DeleteRecords advances the log start offset. done is called once, with no replica locked, when all live and electable
// replicas have followed or the timeout expires. The new offset survives a crash only after PersistLogStarts.
func (r *Replica) DeleteRecords(before ident.Offset, timeout time.Duration, done func(replication.Deletion)) {
	allowed, code := r.services.topics.mayDelete(r.topic), replication.NotLeaderOrFollower
	r.do(func(now ident.Instant, p *exec.Partition) {
		if (!allowed || p.Mirror().ReadOnly()) && p.Core().Role() == replication.Leader {
			code = exec.PolicyViolation
			return
		}
		code = replication.None
		token := r.token()
		r.deletes[token] = done
		p.DeleteRecords(now, replication.DeleteRecords{Token: token, Before: before, Timeout: timeout})
	})
	if code != replication.None {
		done(replication.Deletion{Code: code, LowWatermark: ident.UnknownOffset})
	}
}

// PersistLogStarts writes the log start offset checkpoint in the background and then calls done. A failure takes the
// data directory offline.
func (m *Manager) PersistLogStarts(done func(error)) { m.checkpointer.persistLogStarts(done) }
