package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/journal"
)

// A group counts towards its owner, the principal that created it. Each offset's record repeats the owner, so that abandoned
// groups still count after a failover, whichever of their records compaction keeps.

const (
	// noOwner is the owner of a loaded group whose records name none, until a client uses it.
	noOwner = ""
	// anonymousOwner yields a group to an authenticated client. Otherwise all groups that predate authentication would keep
	// using one share.
	anonymousOwner = "User:ANONYMOUS"
	// ownerFieldBytes bounds the encoded field.
	ownerFieldBytes = 3 + journal.MaxOwnerBytes
)

// begin starts a client's request to a group that need not exist. A group without a known owner gets that client's principal.
func (s *Shard) begin(now Time, client Client, id string) {
	s.now, s.caller = now, journal.OwnerName(client.Principal)
	if g := s.groups[id]; g != nil && (g.owner == noOwner || g.owner == anonymousOwner) && s.caller != noOwner && s.caller != g.owner {
		s.cfg.Tenants.replace(g.owner, g.usage.accounted, tenantMemory{})
		g.owner = s.caller
		s.cfg.Tenants.replace(g.owner, tenantMemory{}, g.usage.accounted)
	}
}

func (g *group) ownerTags() (tags kmsg.Tags) {
	if g.owner != noOwner {
		tags.Set(journal.OwnerTag, []byte(g.owner))
	}
	return tags
}

// loadOwner must precede the group's first accounting.
func (g *group) loadOwner(tags kmsg.Tags) {
	tags.Each(func(tag uint32, owner []byte) {
		if tag == journal.OwnerTag && len(owner) <= journal.MaxOwnerBytes && g.owner != string(owner) {
			g.owner = string(owner)
		}
	})
}
