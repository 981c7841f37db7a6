package queues

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/share"
)

// The session epochs with a special meaning.
const (
	OpenEpoch  = 0
	CloseEpoch = -1
)

// Member identifies a share session.
type Member struct{ Group, ID string }

// session lasts until its member closes or replaces it, or the connection that opened it ends.
type session struct {
	Member
	service   *Service
	principal string
	holder    share.Holder
	// ctx ends with the session, before its locks are released.
	ctx context.Context
	end context.CancelFunc
	// unbind detaches the session from its connection.
	unbind func() bool

	// Guarded by Service.mu.
	nextEpoch int32
	interrupt context.CancelFunc // ends the wait of the latest request

	// mu is held throughout a fetch.
	mu      sync.Mutex
	entries []entry // sorted
	// turn selects the partition that the next fetch reads first.
	turn int
	// expectsAcks is set if the last fetch has delivered records.
	expectsAcks bool
	// isolation is the latest one of the member. A session has at most 1 that is active, which notifies drained.
	isolation *isolation
	drained   chan struct{}
	memory    reservation
}

type entry struct {
	id ident.TopicPartition
	// partition is nil until a fetch has found it.
	partition *partition
}

// Request is one accepted request of a session.
type Request struct {
	session *session
	// ctx ends when the session ends or has a later request.
	ctx context.Context
}

var errSessionLimit = fmt.Errorf("%w: the broker, or the principal's share of it, has no room for the session; "+
	"use fewer consumers or partitions, or raise group.share.max.share.sessions or the memory limit",
	kerr.ShareSessionLimitReached)

// Open starts a member's session, which ends with connection at the latest. It keeps the locks of a session that it
// replaces. An error wraps a *kerr.Error.
func (s *Service) Open(connection context.Context, m Member, principal string) (Request, error) {
	limit := int64(brokerconfig.GroupsIn(s.o.Replicas.Image()).MaxShareSessions())
	owner := journal.OwnerName(principal)
	x := &session{Member: m, service: s, principal: principal, memory: reservation{principal: owner}, drained: make(chan struct{}, 1)}
	s.mu.Lock()
	previous := s.sessions[m]
	if previous == nil && (int64(len(s.sessions)) >= limit || !s.withinShare(s.principals.Of(owner).sessions+1, limit)) {
		s.mu.Unlock()
		s.rejectedSessions.Inc()
		return Request{}, errSessionLimit
	}
	if previous != nil {
		x.holder = previous.holder
		s.unlist(previous)
	} else {
		s.lastHolder++
		x.holder = s.lastHolder
	}
	x.ctx, x.end = context.WithCancel(s.ctx)
	x.unbind = context.AfterFunc(connection, func() { x.close(errors.Is(context.Cause(connection), wire.ErrDropped)) })
	s.sessions[m] = x
	s.principals.Add(owner, usage{sessions: 1})
	request := x.accept()
	s.mu.Unlock()
	if previous != nil {
		previous.free()
	}
	return request, nil
}

// Resume accepts the next request of a session. After CloseEpoch, the caller calls Request.Close.
func (s *Service) Resume(m Member, epoch int32) (Request, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch x := s.sessions[m]; {
	case epoch == OpenEpoch:
		return Request{}, kerr.InvalidShareSessionEpoch
	case x == nil:
		return Request{}, kerr.ShareSessionNotFound
	case epoch != CloseEpoch && epoch != x.nextEpoch:
		return Request{}, kerr.InvalidShareSessionEpoch
	default:
		x.interrupt()
		return x.accept(), nil
	}
}

// accept requires Service.mu.
func (x *session) accept() Request {
	r := Request{session: x}
	r.ctx, x.interrupt = context.WithCancel(x.ctx)
	x.nextEpoch = x.nextEpoch%math.MaxInt32 + 1
	return r
}

// unlist ends a session that is in the table. It requires Service.mu.
func (s *Service) unlist(x *session) {
	x.end()
	x.unbind()
	delete(s.sessions, x.Member)
	s.principals.Add(x.memory.principal, usage{sessions: -1})
}

// Close ends the request's session and releases the member's locks.
func (r Request) Close() { r.session.close(false) }

// close counts the member's deliveries as failed, unless the broker is the cause.
func (x *session) close(byBroker bool) {
	s := x.service
	s.mu.Lock()
	current := s.sessions[x.Member] == x
	if current {
		s.unlist(x)
	}
	s.mu.Unlock()
	if !current {
		return
	}
	x.free()
	unlock := (*share.Partition).ReleaseAll
	if byBroker {
		unlock = (*share.Partition).ReturnAll
	}
	// The member can have locks in partitions that the session has forgotten.
	for _, p := range s.partitionsOf(x.Group) {
		p.change(func(core *share.Partition) {
			unlock(core, x.holder)
			p.isolations.end(x.holder)
		})
	}
}

// free waits until the fetch of an ended session has returned, after which it can gain no lock.
func (x *session) free() {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, e := range x.entries {
		e.partition.detach()
	}
	x.entries = nil
	x.service.resize(&x.memory, 0, forced)
}

// Update adds distinct partitions to the session and then removes others. If they do not fit, it closes the session.
func (r Request) Update(added, forgotten []ident.TopicPartition) error {
	err := r.session.update(added, forgotten)
	if err != nil {
		r.session.close(true)
	}
	return err
}

func (x *session) update(added, forgotten []ident.TopicPartition) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.ctx.Err() != nil {
		return kerr.ShareSessionNotFound
	}
	byID := func(e entry, id ident.TopicPartition) int { return e.id.Compare(id) }
	known := len(x.entries)
	for _, id := range added {
		if _, found := slices.BinarySearchFunc(x.entries[:known], id, byID); !found {
			x.entries = append(x.entries, entry{id: id})
		}
	}
	// The added partitions must fit before others are forgotten, because those stay loaded while they have work.
	if !x.charge() {
		x.service.rejectedSessions.Inc()
		return errSessionLimit
	}
	if len(x.entries) > known || len(forgotten) > 0 {
		slices.SortFunc(x.entries, func(a, b entry) int { return byID(a, b.id) })
		slices.SortFunc(forgotten, ident.TopicPartition.Compare)
		x.entries = slices.Clone(slices.DeleteFunc(x.entries, func(e entry) bool {
			_, found := slices.BinarySearchFunc(forgotten, e.id, ident.TopicPartition.Compare)
			if found {
				x.forget(e.partition)
			}
			return found
		}))
		x.charge()
	}
	return nil
}

// forget removes a partition, which may be nil. The member will not fetch a last attempt that waits for it there.
func (x *session) forget(p *partition) {
	if i := x.isolation; i.active() && i.partition == p {
		p.change(func(*share.Partition) {
			if i.stage != delivered {
				p.isolations.end(x.holder)
			}
		})
	}
	p.detach()
}

func (x *session) charge() bool {
	return x.service.resize(&x.memory, sessionBytes+partitionBytes*int64(len(x.entries)), needed)
}

// Acknowledge applies a member's acknowledgements in one partition, and returns without waiting for the coordinator.
func (r Request) Acknowledge(id ident.TopicPartition, acks []share.Ack, mayRenew bool) Receipt {
	s := r.session.service
	if _, _, _, code := s.led(id); code != nil {
		return Receipt{err: code}
	}
	receipt := Receipt{partition: s.find(r.session.Group, id), err: errLocksLost}
	if receipt.partition != nil {
		receipt.partition.change(func(core *share.Partition) {
			receipt.sequence, receipt.err = core.Acknowledge(s.o.Clock.Now(), r.session.holder, acks, mayRenew)
		})
	}
	return receipt
}
