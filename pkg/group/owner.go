package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/budget"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
)

// A group counts towards its owner, the principal that created it. Each offset's record repeats the owner, so that
// abandoned groups still count after a failover, whichever of their records compaction keeps.

const (
	// anonymousOwner yields a group to an authenticated client. Otherwise all groups that predate authentication would
	// keep using one share.
	anonymousOwner = "User:ANONYMOUS"
	// ownerFieldBytes bounds the encoded field.
	ownerFieldBytes = 3 + journal.MaxOwnerBytes
)

func (g *group) owner() string { return g.account.Owner() }

func (g *group) ownerTags() (tags kmsg.Tags) {
	if owner := g.owner(); owner != budget.NoOwner {
		tags.Set(journal.OwnerTag, []byte(owner))
	}
	return tags
}

func (g *group) loadOwner(tags kmsg.Tags) {
	tags.Each(func(tag uint32, owner []byte) {
		if tag == journal.OwnerTag && len(owner) <= journal.MaxOwnerBytes && g.account.Owner() != string(owner) {
			g.account.Transfer(string(owner))
		}
	})
}

// offerTo makes a principal the owner of a group that has no known owner.
func (g *group) offerTo(principal string) {
	owner := g.account.Owner()
	if (owner == budget.NoOwner || owner == anonymousOwner) && principal != budget.NoOwner && principal != owner {
		g.account.Transfer(principal)
	}
}
