package controller

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

type election int8

const (
	electOnline    election = iota // the current leader if it can lead, else the heir, else the first replica that can
	electPreferred                 // the first replica if it can lead, else as electOnline
	electUnclean                   // as electOnline, else the live replica with the longest log, which may lose records
)

// A change is the desired state of one partition. A decision edits it and then calls record, which derives the
// consequences: the end of a reassignment, the leader, the leader epoch, and the eligible leader replicas (elr.go). They
// all go into 1 PartitionChangeRecord, so no broker sees one without the others.
type change struct {
	tp       ident.TopicPartition
	old      *metadata.Partition
	alive    func(ident.NodeID) bool // the broker is registered, unfenced and not shutting down
	online   func(ident.NodeID) bool // the replica is intact, and its broker has its directory
	dir      func(ident.NodeID) ident.UUID
	election election
	// designated is the replica that an unclean election must choose, or NoNode.
	designated ident.NodeID
	// heir is the replica that should lead if the leader cannot, or NoNode; see heirs.
	heir ident.NodeID
	// verified is set if the partition's Verifier reports that its whole log is intact.
	verified bool

	keepsELR bool         // eligible.leader.replicas.version 1
	minISR   int          // as configured; see effectiveMinISR
	unclean  ident.NodeID // a broker that is not eligible after an unclean shutdown, or NoNode

	// The desired state. It starts as the partition's current state.
	replicas, isr, adding, removing []ident.NodeID
	directories                     []ident.UUID
	recovery                        int8
	// Derived from the desired state by record.
	elr, lastKnown []ident.NodeID

	controller *Controller
}

// change starts a change of a partition. excluded is a broker that is about to be fenced and must not be elected, or
// ident.NoNode.
func (s *state) change(tp ident.TopicPartition, p *metadata.Partition, excluded ident.NodeID) *change {
	ch := &change{
		tp: tp, old: p,
		alive:   func(id ident.NodeID) bool { return id != excluded && s.active(id) },
		unclean: ident.NoNode, designated: ident.NoNode, heir: ident.NoNode,
		keepsELR: s.image.ELR(), minISR: s.minISR(tp.Topic),
		dir:      s.defaultDir,
		replicas: p.Replicas, isr: p.ISR, adding: p.Adding, removing: p.Removing,
		directories: p.Directories, recovery: p.RecoveryState, controller: s.controller,
	}
	ch.online = func(id ident.NodeID) bool {
		dir, ok := ch.directory(id)
		return ok && slices.Contains(p.Replicas, id) && s.hasDirectory(id, dir)
	}
	return ch
}

// lead reports whether a replica can lead.
func (ch *change) lead(id ident.NodeID) bool { return ch.alive(id) && ch.online(id) }

// leadDamaged reports whether a replica can lead as a last resort: it is alive, but has reported corrupt records (see
// AssignReplicasToDirs).
func (ch *change) leadDamaged(id ident.NodeID) bool { return ch.alive(id) && ch.damaged(id) }

func (ch *change) damaged(id ident.NodeID) bool {
	dir, ok := ch.directory(id)
	return ok && dir == ident.LostDirectory
}

// directory returns the log directory of a replica in the desired state.
func (ch *change) directory(id ident.NodeID) (ident.UUID, bool) {
	if i := slices.Index(ch.replicas, id); i >= 0 && i < len(ch.directories) {
		return ch.directories[i], true
	}
	return ident.UUID{}, false
}

// directoryOnline reports whether a broker still has the directory of its replica (KIP-858). A broker that returns with an
// empty disk does not, and must not lead even if it is still in the ISR.
func (s *state) directoryOnline(id ident.NodeID, p *metadata.Partition) bool {
	dir, ok := p.Directory(id)
	return ok && s.hasDirectory(id, dir)
}

func damagedIn(p *metadata.Partition, id ident.NodeID) bool {
	dir, ok := p.Directory(id)
	return ok && dir == ident.LostDirectory
}

// hasDirectory reports whether a broker can use a directory.
func (s *state) hasDirectory(id ident.NodeID, dir ident.UUID) bool {
	b := s.broker(id)
	if b == nil {
		return false
	}
	switch {
	case dir == ident.LostDirectory:
		return false
	case dir.IsReserved() || len(b.LogDirs) == 0: // The directory is unassigned, or the broker reports none.
		return true
	}
	return slices.Contains(b.LogDirs, dir)
}

// record returns the record for the change, or nil if nothing changes. The record has no epochs; they increase when it is
// replayed. If an election must wait for the replicas' log positions, record starts their survey.
func (ch *change) record() *metadata.PartitionChangeRecord {
	r := metadata.NewPartitionChange(0)
	r.TopicID, r.PartitionID = ch.tp.Topic, ch.tp.Index
	ch.dropDamaged()
	ch.completeReassignment()
	ch.elr = ch.eligible()
	leader, from := ch.elect()
	if from == afterSurvey {
		ch.controller.startSurvey(ch.tp)
	} else if leader != ident.NoNode {
		delete(ch.controller.surveys, ch.tp)
	}
	if leader != ch.old.Leader {
		r.Leader = leader
	}
	ch.install(leader, from)
	// Without eligible leader replicas, the last member stays in the ISR even if its broker fails.
	if (len(ch.isr) > 0 || ch.keepsELR) && !slices.Equal(ch.isr, ch.old.ISR) {
		r.ISR = orEmpty(ch.isr)
	}
	if !slices.Equal(ch.elr, ch.old.ELR) {
		r.EligibleLeaderReplicas = orEmpty(ch.elr)
	}
	if !slices.Equal(ch.lastKnown, ch.old.LastKnownELR) {
		r.LastKnownELR = orEmpty(ch.lastKnown)
	}
	// RemovalFences: a record that names a leader, even the same one, increases the leader epoch. That fences the removed
	// replica's fetches, and every proposal in flight that still includes it (KIP-455, KAFKA-1097).
	removed := func(id ident.NodeID) bool { return !slices.Contains(ch.replicas, id) }
	if r.Leader == metadata.NoLeaderChange && slices.ContainsFunc(ch.old.Replicas, removed) {
		r.Leader = ch.old.Leader
	}
	if !slices.Equal(ch.replicas, ch.old.Replicas) {
		r.Replicas = ch.replicas
	}
	if !slices.Equal(ch.adding, ch.old.Adding) {
		r.AddingReplicas = orEmpty(ch.adding)
	}
	if !slices.Equal(ch.removing, ch.old.Removing) {
		r.RemovingReplicas = orEmpty(ch.removing)
	}
	if r.Replicas != nil || !slices.Equal(ch.directories, ch.old.Directories) {
		r.Directories = ch.directories
	}
	if ch.recovery != ch.old.RecoveryState {
		r.LeaderRecoveryState = ch.recovery
	}
	if r.ISR == nil && r.Leader == metadata.NoLeaderChange && r.Replicas == nil && r.AddingReplicas == nil && r.RemovingReplicas == nil &&
		r.EligibleLeaderReplicas == nil && r.LastKnownELR == nil && r.Directories == nil && r.LeaderRecoveryState == metadata.NoLeaderRecoveryChanged {
		return nil
	}
	return r
}

// orEmpty returns a non-nil list, because nil in a record means that the field is unchanged.
func orEmpty(ids []ident.NodeID) []ident.NodeID {
	if ids == nil {
		return []ident.NodeID{}
	}
	return ids
}

// dropDamaged removes members with corrupt records from the ISR, because they lack acknowledged records. If no intact member
// can lead, they stay, so that one of them can serve the records that remain.
func (ch *change) dropDamaged() {
	if slices.ContainsFunc(ch.isr, ch.damaged) && slices.ContainsFunc(ch.isr, ch.lead) {
		ch.isr = slices.DeleteFunc(slices.Clone(ch.isr), ch.damaged)
	}
}

// completeReassignment completes a reassignment if every target replica is intact and in the ISR. It shrinks the replica
// set and the ISR together (RemovalFences), so there is no state in which a replica has left the ISR but could still be
// proposed for it.
//
// Invariant LastCopy: the old replicas may have the only intact copy of a record, so a target replica must have verified
// all of them. A new replica has done so by copying them. Without one, the partition's Verifier must report it.
func (ch *change) completeReassignment() {
	if len(ch.adding) == 0 && !ch.verified {
		return
	}
	target, isr := without(ch.replicas, ch.removing), without(ch.isr, ch.removing)
	inSync := func(id ident.NodeID) bool { return slices.Contains(isr, id) && !ch.damaged(id) }
	missing := slices.ContainsFunc(target, func(id ident.NodeID) bool { return !inSync(id) })
	if len(target) == 0 || missing { // AddBeforeRemove
		return
	}
	ch.setReplicas(target)
	ch.isr = isr
	ch.adding = nil
	ch.removing = nil
}

// setReplicas sets the replica set. An existing replica keeps its directory, and a new one gets its broker's default.
func (ch *change) setReplicas(replicas []ident.NodeID) {
	directories := make([]ident.UUID, len(replicas))
	for i, id := range replicas {
		if j := slices.Index(ch.replicas, id); j >= 0 {
			directories[i] = ch.directories[j]
		} else {
			directories[i] = ch.dir(id)
		}
	}
	ch.replicas = replicas
	ch.directories = directories
}

// setDirectory sets the log directory of a replica.
func (ch *change) setDirectory(replica ident.NodeID, dir ident.UUID) {
	ch.directories = slices.Clone(ch.directories)
	ch.directories[slices.Index(ch.replicas, replica)] = dir
}

// without returns the members of from that are not in drop, in order.
func without(from, drop []ident.NodeID) []ident.NodeID {
	out := make([]ident.NodeID, 0, len(from))
	for _, id := range from {
		if !slices.Contains(drop, id) {
			out = append(out, id)
		}
	}
	return out
}
