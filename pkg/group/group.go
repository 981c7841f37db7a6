package group

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/kafka/journal"
	"github.com/highwater-io/highwater/pkg/ident"
)

// group is everything that is stored under one group id. Exactly one of classic and consumer is set. A group that only
// stores offsets is an empty classic group without a protocol type.
type group struct {
	id       string
	owner    string // the principal whose share the group counts towards
	classic  *classicGroup
	consumer *consumerGroup
	// offsets is by topic name and partition. A map can be more than half empty, so pointers take less memory than values.
	offsets map[string]map[int32]*committedOffset
	// pending has the offsets of open transactions, in the order of their records.
	pending map[partitionName][]pendingOffset

	// written is the latest record about the members, and offsetsWritten the latest about offsets. A response waits only
	// for the records that it reveals.
	written, offsetsWritten journal.Sequence

	// wake is no later than the group's earliest deadline. timer is its position in the timer heap, or -1.
	wake  ident.Instant
	timer int

	usage usage
}

// create adds an empty classic group.
func (s *Shard) create(id string) *group {
	g := &group{
		id: id, owner: s.caller, classic: newClassicGroup(), offsets: map[string]map[int32]*committedOffset{},
		wake: ident.Never, timer: -1, usage: usage{stale: true}, offsetsWritten: s.removed,
	}
	s.groups[id] = g
	return g
}

// remove deletes an empty group and its offsets.
func (s *Shard) remove(g *group) {
	s.deleteOffsets(g, everyOffset)
	s.deletePending(g, everyOffset)
	s.eraseMembership(g)
	s.cancelTimer(g)
	delete(s.groups, g.id)
	s.removed = g.written
}

func (g *group) empty() bool {
	if g.consumer != nil {
		return len(g.consumer.members) == 0
	}
	return g.classic.state == stateEmpty
}

// roster indexes the members of a group by member id and by instance id (KIP-345).
type roster[M any] struct {
	members   map[string]*M
	instances map[string]string // instance id to member id
	// pending holds the member ids that were issued with MEMBER_ID_REQUIRED and not used yet, and when they expire (KIP-394).
	pending map[string]ident.Instant
}

func newRoster[M any]() roster[M] {
	return roster[M]{members: map[string]*M{}, instances: map[string]string{}, pending: map[string]ident.Instant{}}
}

func (r *roster[M]) put(id string, instance *string, member *M) {
	r.members[id] = member
	delete(r.pending, id)
	if instance != nil {
		r.instances[*instance] = id
	}
}

func (r *roster[M]) drop(id string, instance *string) {
	delete(r.members, id)
	if instance != nil && r.instances[*instance] == id {
		delete(r.instances, *instance)
	}
}

func (r *roster[M]) shrink() {
	r.members, r.instances, r.pending = rebuilt(r.members), rebuilt(r.instances), rebuilt(r.pending)
}

// sorted returns the members by id.
func (r *roster[M]) sorted() []*M {
	list := make([]*M, 0, len(r.members))
	for _, id := range slices.Sorted(maps.Keys(r.members)) {
		list = append(list, r.members[id])
	}
	return list
}

func (r *roster[M]) pendingBytes(group string) (total int64) {
	for id := range r.pending {
		total += idBytes(group, id)
	}
	return total
}

// static returns the member that holds an instance id, or nil.
func (r *roster[M]) static(instance *string) *M {
	if instance == nil {
		return nil
	}
	if id, ok := r.instances[*instance]; ok {
		return r.members[id]
	}
	return nil
}

// identify returns the sender of a request. A static member is fenced once another member id holds its instance id.
func (r *roster[M]) identify(id string, instance *string) (*M, *kerr.Error) {
	member := r.members[id]
	if instance != nil {
		holder := r.static(instance)
		if holder != nil && holder != member {
			return nil, kerr.FencedInstanceID
		}
		member = holder
	}
	if member == nil {
		return nil, kerr.UnknownMemberID
	}
	return member, nil
}

// identifyLeaving also lets an administrator name a static member by its instance id alone.
func (r *roster[M]) identifyLeaving(id string, instance *string) (*M, *kerr.Error) {
	if member := r.static(instance); id == "" && member != nil {
		return member, nil
	}
	return r.identify(id, instance)
}

// newMemberID returns an id in Kafka's form: the instance id or client id, then a UUID.
func (s *Shard) newMemberID(client Client, instance *string) string {
	prefix := client.ID
	if instance != nil {
		prefix = *instance
	}
	const maxPrefixBytes = 255
	if len(prefix) > maxPrefixBytes {
		prefix = strings.ToValidUTF8(prefix[:maxPrefixBytes], "")
	}
	u := s.cfg.NewID()
	return fmt.Sprintf("%s-%x-%x-%x-%x-%x", prefix, u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}

// issueMemberID makes the client repeat its request with an id, which stays valid for one session.
func (s *Shard) issueMemberID(g *group, pending map[string]ident.Instant, id string, r *joinRequest) {
	pending[id], g.usage.stale = s.wakeAt(g, s.after(r.metadata.sessionTimeoutMillis)), true
	respond(s, 0, r.reply, joinError(id, kerr.MemberIDRequired))
}

func (s *Shard) expirePending(g *group, pending map[string]ident.Instant) {
	before := len(pending)
	maps.DeleteFunc(pending, func(_ string, deadline ident.Instant) bool { return s.passed(g, deadline) })
	g.usage.stale = g.usage.stale || len(pending) < before
}

// after returns the instant that lies a client's timeout ahead.
func (s *Shard) after(millis int32) ident.Instant {
	return s.now.Monotonic.Add(time.Duration(max(millis, 0)) * time.Millisecond)
}

func valueOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func nullIfEmpty(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
