package group

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A group counts towards its owner, the principal that created it. Each offset's record repeats the owner, so that abandoned
// groups still count after a failover, whichever of their records compaction keeps.

const (
	// noOwner is the owner of a loaded group whose records name none, until a client uses it.
	noOwner = ""
	// anonymousOwner yields a group to an authenticated client. Otherwise all groups that predate authentication would keep
	// using one share.
	anonymousOwner = "User:ANONYMOUS"
	// ownerTag is the tagged field of an offset's value that holds the owner. Kafka numbers its own fields from 0, and ignores
	// unknown ones (KIP-915).
	ownerTag      = 10_000
	maxOwnerBytes = 32
	// ownerFieldBytes bounds the encoded field.
	ownerFieldBytes = 3 + maxOwnerBytes
)

// ownerName abbreviates a long principal, such as a certificate's subject, to its start and a hash.
func ownerName(principal string) string {
	if len(principal) <= maxOwnerBytes {
		return principal
	}
	const hashBytes = 8
	hash := sha256.Sum256([]byte(principal))
	return fmt.Sprintf("%s#%x", strings.ToValidUTF8(principal[:maxOwnerBytes-2*hashBytes-1], ""), hash[:hashBytes])
}

// begin starts a client's request to a group that need not exist. A group without a known owner gets that client's principal.
func (s *Shard) begin(now Time, client Client, id string) {
	s.now, s.caller = now, ownerName(client.Principal)
	if g := s.groups[id]; g != nil && (g.owner == noOwner || g.owner == anonymousOwner) && s.caller != noOwner && s.caller != g.owner {
		s.cfg.Tenants.replace(g.owner, g.usage.accounted, tenantMemory{})
		g.owner = s.caller
		s.cfg.Tenants.replace(g.owner, tenantMemory{}, g.usage.accounted)
	}
}

func (g *group) ownerTags() (tags kmsg.Tags) {
	if g.owner != noOwner {
		tags.Set(ownerTag, []byte(g.owner))
	}
	return tags
}

// loadOwner must precede the group's first accounting.
func (g *group) loadOwner(tags kmsg.Tags) {
	tags.Each(func(tag uint32, owner []byte) {
		if tag == ownerTag && len(owner) <= maxOwnerBytes && g.owner != string(owner) {
			g.owner = string(owner)
		}
	})
}
