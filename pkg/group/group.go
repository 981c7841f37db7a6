package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/group/internal/budget"
	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
)

// group owns everything that is stored under one group id. A group that only stores offsets is an empty classic group
// without a protocol type. The shard's lock guards it, and every change must end with settle.
type group struct {
	env *env
	id  string
	// exists is set when a request that creates the group is admitted, and cleared when the group is deleted.
	exists   bool
	protocol protocol
	offsets  offsetTable

	// written is the latest record about the members, and offsetsWritten the latest about offsets. A response waits
	// only for the records that it reveals.
	written, offsetsWritten journal.Sequence

	// wake is no later than the group's earliest deadline. timer is its position in the timer heap, or -1.
	wake  ident.Instant
	timer int

	usage   usage
	account budget.Account
}

// store adds a record about a group's members to the current change.
func (g *group) store(kind record.Type, name string, value []byte) {
	g.written = g.env.journal.Add(journal.Record{
		Key: record.Key{Type: kind, Group: g.id, Name: name}.Encode(), Value: value,
	})
	g.resized()
}

func (g *group) erase(kind record.Type, name string) { g.store(kind, name, nil) }

// settle ends a change to a group: its records become one atomic write, and its memory is accounted.
func (g *group) settle() {
	g.env.journal.Seal(g.env.now.Monotonic)
	g.charge()
	g.shrink()
}

// switchTo deletes the records of the current protocol and installs another, which the caller then stores. The offsets
// stay.
func (g *group) switchTo(next protocol) {
	g.protocol.failWaiting(g, kerr.RebalanceInProgress)
	g.protocol.erase(g)
	g.protocol = next
}

func (g *group) observe(kind EventKind, format string, args ...any) {
	g.env.observe(kind, g.id, format, args...)
}

// session returns the session timeout and the heartbeat interval of a group's members that use the consumer protocol.
func (g *group) session() (timeout, heartbeat time.Duration) {
	if g.env.sessions != nil {
		if timeout, heartbeat, own := g.env.sessions(g.id); own {
			return timeout, heartbeat
		}
	}
	return g.env.timing.SessionTimeout, g.env.timing.HeartbeatInterval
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
