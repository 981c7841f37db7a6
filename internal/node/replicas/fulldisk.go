package replicas

import (
	"context"
	"slices"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// fullDisk decides how a broker takes part in the cluster while its data directory is full.
//
// Its replicas append no records, but still apply retention, follow their leaders' log starts and evict uploaded
// segments. DeleteRecords and uploads also need a leader, so the broker is a leader of last resort:
//
//   - It requests fencing while it shares an ISR. That moves its leaderships, and keeps acks=all from waiting for it.
//   - It stays fenced unless it leads a partition or is needed by one without a leader.
//   - It fetches without a broker epoch, so that no leader adds it to an ISR while it is unfenced (KIP-903).
//
// A follower with free space that catches up with such a leader joins its ISR, and by the first rule takes over.
type fullDisk struct {
	env     *host.Env
	hosted  *hostedReplicas
	session Session
	// atStart is set if the directory was full when the replicas were opened.
	atStart bool
}

// newFullDisk reports a directory that is already full, before the operator can read the node's events and take their
// absence for a recovery.
func newFullDisk(env *host.Env, hosted *hostedReplicas, session Session) fullDisk {
	f := fullDisk{env: env, hosted: hosted, session: session, atStart: env.Dir.Full() != nil}
	if f.atStart {
		f.report()
	}
	return f
}

// run notifies the controller and the operator when the directory becomes full.
func (f fullDisk) run(ctx context.Context) {
	if f.atStart {
		return
	}
	select {
	case <-ctx.Done():
	case <-f.env.Dir.Filled():
		f.session.Wake()
		f.report()
	}
}

func (f fullDisk) report() {
	logdir.ReportOffline(f.env.Logger, f.env.Facts, f.env.Config.NodeID, f.env.Dir.Full())
}

// fetchEpoch returns the broker epoch for replica fetches.
func (f fullDisk) fetchEpoch() int64 {
	if f.env.Dir.Full() != nil {
		return -1
	}
	return f.session.Epoch()
}

func (f fullDisk) needsFence() bool {
	if f.env.Dir.Full() == nil {
		return false
	}
	image := f.env.Image()
	var partitions []*metadata.Partition
	f.hosted.each(func(r *Replica) {
		if p, exists := image.Partition(r.id); exists {
			partitions = append(partitions, p)
		}
	})
	return !isLastResort(f.env.Config.NodeID, partitions)
}

// isLastResort reports whether a full broker should be unfenced, given the partitions that it hosts.
func isLastResort(self ident.NodeID, partitions []*metadata.Partition) (needed bool) {
	for _, p := range partitions {
		if len(p.ISR) > 1 && slices.Contains(p.ISR, self) {
			return false
		}
		needed = needed || p.Leader == self || p.Leader == ident.NoNode && isCandidate(self, p)
	}
	return needed
}

// isCandidate reports whether a replica has all committed records, or no replica is known to. Any other replica of a
// full broker could only win an unclean election, which would lose records without making the partition writable.
func isCandidate(self ident.NodeID, p *metadata.Partition) bool {
	complete := slices.Concat(p.ISR, p.ELR)
	return len(complete) == 0 || slices.Contains(complete, self)
}
