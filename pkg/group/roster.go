package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
)

// roster indexes the members of a group by member id and by instance id (KIP-345).
type roster[M any] struct {
	members   map[string]*M
	instances map[string]string // instance id to member id
	// pending holds the member ids that were issued with MEMBER_ID_REQUIRED and not used yet, and when they expire
	// (KIP-394).
	pending map[string]ident.Instant
}

func newRoster[M any]() roster[M] {
	return roster[M]{members: map[string]*M{}, instances: map[string]string{}, pending: map[string]ident.Instant{}}
}

func (r *roster[M]) size() int { return len(r.members) }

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
	r.members = rebuilt(r.members)
	r.instances = rebuilt(r.instances)
	r.pending = rebuilt(r.pending)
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

// issueMemberID makes the client repeat its request with an id, which stays valid for one session.
func (g *group) issueMemberID(pending map[string]ident.Instant, id string, r *joinRequest) {
	pending[id] = g.wakeAt(g.env.after(r.metadata.sessionTimeoutMillis))
	g.resized()
	respond(g.env, 0, r.reply, joinError(id, kerr.MemberIDRequired))
}

func (g *group) expirePending(pending map[string]ident.Instant) {
	before := len(pending)
	maps.DeleteFunc(pending, func(_ string, deadline ident.Instant) bool { return g.passed(deadline) })
	if len(pending) < before {
		g.resized()
	}
}
