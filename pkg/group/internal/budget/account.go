package budget

// NoOwner is the owner of a loaded group whose records name none.
const NoOwner = ""

// Group is everything that the budget knows about a group.
type Group struct {
	// Exists is false before the group's first request is admitted, and after its deletion.
	Exists bool
	// Empty is Kafka's state of that name. A rebalancing group can lack members without being empty.
	Empty      bool
	HasOffsets bool // committed ones
	Members    int
	// BaseBytes is the cost of any group with this id, and MemberBytes all memory that depends on the members.
	BaseBytes, MemberBytes, OffsetBytes int64
}

// Account owns one group's part of a Budget and of its owner's usage. The shard's lock guards it. Call an Admit method,
// which reserves nothing, before the group grows, and Update after every change.
type Account struct {
	budget *Budget
	owner  string
	usage  Usage
	grant  grant
}

// grant is a group's membership as of loading, or as of the latest change after which its owner's share had room.
type grant struct {
	bytes   int64
	members int
}

// Open returns an empty account, which needs no Close before its first Update.
func (b *Budget) Open(owner string) Account { return Account{budget: b, owner: owner} }

// Owner returns the principal towards which the group counts.
func (a *Account) Owner() string { return a.owner }

// Bytes returns the group's memory as of the latest Update.
func (a *Account) Bytes() int64 { return a.usage.Bytes }

// Transfer moves the group to another principal, whether or not it fits that principal's share.
func (a *Account) Transfer(owner string) {
	a.budget.add(a.owner, a.usage.negated())
	a.owner = owner
	a.budget.add(a.owner, a.usage)
}

// Update charges the group's current size.
func (a *Account) Update(g Group) {
	var next Usage
	if g.Exists {
		next.Bytes = g.BaseBytes + g.MemberBytes + g.OffsetBytes
	}
	a.budget.groups += next.Bytes - a.usage.Bytes
	a.budget.Charge()
	if g.Exists {
		a.renewGrant(g)
		next.Excess = max(g.MemberBytes-a.grant.bytes, 0)
		next.Vacated = max(a.grant.bytes-g.MemberBytes, 0)
	}
	a.budget.add(a.owner, next.Plus(a.usage.negated()))
	a.usage = next
}

// Close removes the group from its owner's usage. Budget.Close returns the memory.
func (a *Account) Close() {
	a.budget.add(a.owner, a.usage.negated())
	a.usage = Usage{}
}

// regrowthBytes bounds the room that a group needs before it returns memory that it was granted and no longer uses.
const regrowthBytes = 64 << 10

// renewGrant grants a group its current membership, unless its owner's share is used up. A group that has shrunk keeps
// its grant until it could grow back without it.
func (a *Account) renewGrant(g Group) {
	current := grant{g.MemberBytes, g.Members}
	if current == a.grant {
		return
	}
	first := a.usage.Bytes == 0
	regrowth := min(max(a.grant.bytes-current.bytes, 1), regrowthBytes)
	if first || a.budget.Available(memberTier(g).own.Needs(a.budget.usageOf(a.owner).Bytes, regrowth)) {
		a.grant = current
	}
}
