package simulator

import (
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/replication"
)

// repair schedules an attempt while the log is corrupt, as the node's repair loop does.
func (r *isrReplica) repair() {
	if r.repairing || !r.part.Log().Damaged() {
		return
	}
	r.repairing = true
	r.after(r.n.dice.Between(0, 600*time.Millisecond), func() {
		r.requestCopy(r.part.Repairer().Begin(false, log.CleanOptions{}))
	})
}

// requestCopy sends the attempt's next request, or ends the attempt.
func (r *isrReplica) requestCopy(request exec.CopyRequest, ok bool) {
	n := r.n
	if !ok {
		r.endRepair()
		return
	}
	source, life, received := n.s.nodes[request.Source-1], n.life, false
	receive := func(response exec.CopyResponse) {
		if !received {
			received = true
			r.receiveCopy(response)
		}
	}
	n.s.net.Send(n.id, source.id, func() {
		source.deliver(source.life, func() {
			response := source.serveCopy(r.p, request)
			n.s.net.Send(source.id, n.id, func() { r.deliver(life, func() { receive(response) }) })
		})
	})
	r.after(isrFetchTimeout, func() { receive(exec.CopyResponse{Code: replication.NetworkException}) })
}

func (n *isrNode) serveCopy(p *isrPartition, request exec.CopyRequest) exec.CopyResponse {
	r := n.replica(p)
	if r == nil {
		return exec.CopyResponse{Code: replication.NotLeaderOrFollower}
	}
	defer r.settle()
	response, source := r.part.Copy(n.now(), request, 300)
	defer source.Records.Release()
	var err error
	response.Batches, err = source.Records.AppendTo(nil)
	switch {
	case r.rotten(err):
		r.part.Scrubber().Suspect(err)
		return exec.CopyResponse{Code: replication.KafkaStorageError}
	case err != nil:
		n.s.fail("Disk: node %d: copy of offset %d: %v", n.id, request.From, err)
	}
	return response
}

// receiveCopy lets other events happen before and after the write.
func (r *isrReplica) receiveCopy(response exec.CopyResponse) {
	repairer := r.part.Repairer()
	repair := repairer.Receive(r.n.now(), response)
	r.settle()
	if repair == nil {
		r.requestCopy(repairer.Next())
		return
	}
	r.after(r.n.dice.Between(0, 20*time.Millisecond), func() {
		err := repair.Write()
		r.after(r.n.dice.Between(0, 20*time.Millisecond), func() {
			repairer.Written(r.n.now(), err)
			r.settle()
			r.requestCopy(repairer.Next())
		})
	})
}

func (r *isrReplica) endRepair() {
	s, outcome := r.n.s, r.part.Repairer().End()
	if outcome.Bytes > 0 {
		s.w.Trace("node %d has copied offsets %d to %d of partition %d from node %d",
			r.n.id, outcome.Replaced.From, outcome.Replaced.To-1, r.p.index, outcome.Source)
		s.counts.Repairs++
		if r.part.Core().Role() == replication.Leader {
			s.counts.LeaderRepairs++
		}
		if r.p.rotOf(s.nodes[outcome.Source-1]) != nil {
			s.counts.CorruptSources++
		}
	} else if outcome.Err != nil {
		s.w.Trace("node %d cannot use a copy: %v", r.n.id, outcome.Err.Error())
	}
	// Another replica may have deleted the offsets by its own retention, or compacted them differently.
	if outcome.LostKnown && len(outcome.Lost) > 0 && outcome.Lost[len(outcome.Lost)-1].From >= r.p.check.decidedStart && !s.compact(r.p) {
		s.fail("Survival: node %d reports %v of partition %d as lost, although another replica has them", r.n.id, outcome.Lost, r.p.index)
	}
	r.repairing = false
	r.settle()
}
