package metadata

import (
	"cmp"
	"hash/maphash"
	"iter"
	"net/netip"
	"slices"
	"strings"

	"github.com/benbjohnson/immutable"

	"github.com/highwater-io/highwater/pkg/ident"
)

// The codes of Kafka's admin protocol that the index interprets.
const (
	aclLiteral  int8 = 3
	aclPrefixed int8 = 4
	aclDeny     int8 = 2
	aclAllow    int8 = 3
)

// ACLWildcard, as a literal resource name, a host or the name of a User principal, matches every value.
const ACLWildcard = "*"

// ACLSubject selects the ACLs that name one principal, host and resource type.
type ACLSubject struct {
	PrincipalType, PrincipalName string
	// Host is an address without a zone, and not IPv4-mapped. The zero value selects the ACLs for all hosts.
	Host         netip.Addr
	ResourceType int8
}

// ACLRights are sets of operations, with a bit at each operation's code. Implied operations are not included.
type ACLRights struct{ Allow, Deny uint32 }

// Union returns the rights that r or other has.
func (r ACLRights) Union(other ACLRights) ACLRights {
	return ACLRights{Allow: r.Allow | other.Allow, Deny: r.Deny | other.Deny}
}

// An ACLSet holds the ACLs of one subject. It is immutable, and the zero value is empty.
type ACLSet struct {
	literal, prefixed sorted[string, aclEntries]
	// lengths lists the lengths of the prefixes in ascending order, so that a lookup tries only those.
	lengths []prefixLength
}

// aclEntries are the ACLs of one subject and resource pattern.
type aclEntries []*AccessControlEntryRecord

// prefixLength counts the ACLs whose prefix has a size: in bytes for a resource name, and in bits for a host.
type prefixLength struct{ size, acls int }

// ACLSet returns the ACLs of a subject. Like the lookups in the result, it does not allocate or scan.
func (im *Image) ACLSet(subject ACLSubject) ACLSet {
	set, _ := im.aclIndex.subjects.Get(aclKey{ACLSubject: subject})
	return set
}

// ACLHostRanges reports whether ACLs whose host is a CIDR range are in force.
func (im *Image) ACLHostRanges() bool { return im.Feature(FeatureACL) > 0 }

// AppendACLRangeSets appends the subject's ACLs for each CIDR range that contains its host, if ranges are in force. It
// makes one lookup for each prefix length that the principal's ACLs on the resource type have.
func (im *Image) AppendACLRangeSets(sets []ACLSet, subject ACLSubject) []ACLSet {
	if im.aclIndex.rangeLengths.Len() == 0 || !im.ACLHostRanges() {
		return sets
	}
	host := subject.Host
	subject.Host = netip.Addr{}
	lengths, _ := im.aclIndex.rangeLengths.Get(aclKey{ACLSubject: subject})
	for _, length := range lengths {
		hosts, _ := host.Prefix(length.size)
		if !hosts.IsValid() { // The host is unknown, or the remaining lengths are those of IPv6.
			break
		}
		if set, found := im.aclIndex.subjects.Get(aclKey{ACLSubject: subject, hosts: hosts}); found {
			sets = append(sets, set)
		}
	}
	return sets
}

// HasACL reports whether an ACL exists that equals acl in all but its ID.
func (im *Image) HasACL(acl AccessControlEntryRecord) bool {
	set, _ := im.aclIndex.subjects.Get(aclKeyOf(&acl))
	return slices.ContainsFunc(entriesOf(*set.patterns(acl.PatternType), acl.ResourceName), func(other *AccessControlEntryRecord) bool {
		return other.PatternType == acl.PatternType && other.Principal == acl.Principal && other.Host == acl.Host &&
			other.Operation == acl.Operation && other.PermissionType == acl.PermissionType
	})
}

// ACL returns the ACL with an ID.
func (im *Image) ACL(id ident.UUID) (*AccessControlEntryRecord, bool) { return im.acls.get(id) }

// ACLSize returns the number of ACLs, and the bytes of their resource names, principals and hosts.
func (im *Image) ACLSize() (count int, textBytes int64) { return im.acls.len(), im.aclIndex.textBytes }

// Empty reports whether the set has no ACL.
func (s ACLSet) Empty() bool { return s.literal.m == nil && s.prefixed.m == nil }

// On returns the rights on one resource, from the ACLs for its name, for its prefixes and for all names.
func (s ACLSet) On(name string) ACLRights {
	return s.OnPrefix(name).Union(entriesOf(s.literal, name).rights(aclLiteral))
}

// OnPrefix returns the rights that hold on every resource whose name starts with prefix.
func (s ACLSet) OnPrefix(prefix string) ACLRights {
	rights := entriesOf(s.literal, ACLWildcard).rights(aclLiteral)
	for _, length := range s.lengths {
		if length.size > len(prefix) {
			break
		}
		rights = rights.Union(entriesOf(s.prefixed, prefix[:length.size]).rights(aclPrefixed))
	}
	return rights
}

// All iterates over the ACLs: the literal ones by resource name, and then the prefixed ones.
func (s ACLSet) All() iter.Seq[*AccessControlEntryRecord] {
	return func(yield func(*AccessControlEntryRecord) bool) {
		for _, patterns := range [...]sorted[string, aclEntries]{s.literal, s.prefixed} {
			if patterns.m == nil {
				continue
			}
			for entries := range patterns.values() {
				for _, acl := range entries {
					if !yield(acl) {
						return
					}
				}
			}
		}
	}
}

func (e aclEntries) rights(patternType int8) (r ACLRights) {
	for _, acl := range e {
		switch {
		case acl.PatternType != patternType:
		case acl.PermissionType == aclAllow:
			r.Allow |= 1 << uint8(acl.Operation)
		case acl.PermissionType == aclDeny:
			r.Deny |= 1 << uint8(acl.Operation)
		}
	}
	return r
}

func entriesOf(patterns sorted[string, aclEntries], name string) aclEntries {
	if patterns.m == nil {
		return nil
	}
	entries, _ := patterns.get(name)
	return entries
}

func (s *ACLSet) patterns(patternType int8) *sorted[string, aclEntries] {
	if patternType == aclPrefixed {
		return &s.prefixed
	}
	return &s.literal
}

// with returns the set after adding (change is 1) or removing (-1) an ACL.
func (s ACLSet) with(acl *AccessControlEntryRecord, change int) ACLSet {
	patterns := s.patterns(acl.PatternType)
	if patterns.m == nil {
		*patterns = ordered[string, aclEntries]()
	}
	entries := entriesOf(*patterns, acl.ResourceName)
	if change > 0 {
		entries = append(slices.Clip(entries), acl)
	} else {
		entries = slices.DeleteFunc(slices.Clone(entries), func(other *AccessControlEntryRecord) bool { return other.ID == acl.ID })
	}
	if len(entries) > 0 {
		*patterns = patterns.set(acl.ResourceName, entries)
	} else if *patterns = patterns.delete(acl.ResourceName); patterns.len() == 0 {
		patterns.m = nil
	}
	if acl.PatternType == aclPrefixed {
		s.lengths = countLength(slices.Clone(s.lengths), len(acl.ResourceName), change)
	}
	return s
}

func countLength(lengths []prefixLength, size, change int) []prefixLength {
	i, found := slices.BinarySearchFunc(lengths, size, func(l prefixLength, size int) int { return cmp.Compare(l.size, size) })
	if !found {
		lengths = slices.Insert(lengths, i, prefixLength{size: size})
	}
	if lengths[i].acls += change; lengths[i].acls == 0 {
		return slices.Delete(lengths, i, i+1)
	}
	return lengths
}

// aclIndex finds ACLs by subject. It is part of the image, so that no reader can see an index and ACLs that disagree.
type aclIndex struct {
	// subjects is never iterated over, so the seed of its hash has no visible effect.
	subjects *immutable.Map[aclKey, ACLSet]
	// rangeLengths has the prefix lengths of the CIDR ranges of each subject without a host, in ascending order.
	rangeLengths *immutable.Map[aclKey, []prefixLength]
	textBytes    int64
}

type aclKey struct {
	ACLSubject
	// hosts is set instead of Host for a CIDR range.
	hosts netip.Prefix
	// unusableHost is set for a host that is not an address, a range or the wildcard. No client matches it.
	unusableHost bool
}

func aclKeyOf(acl *AccessControlEntryRecord) aclKey {
	key := aclKey{ACLSubject: ACLSubject{ResourceType: acl.ResourceType}}
	key.PrincipalType, key.PrincipalName, _ = strings.Cut(acl.Principal, ":")
	if strings.Contains(acl.Host, "/") {
		hosts, err := netip.ParsePrefix(acl.Host)
		key.hosts, key.unusableHost = hosts.Masked(), err != nil || hosts.Addr().Is4In6()
	} else if acl.Host != ACLWildcard {
		host, err := netip.ParseAddr(acl.Host)
		key.Host, key.unusableHost = host.Unmap().WithZone(""), err != nil
	}
	return key
}

type aclHasher struct{ seed maphash.Seed }

func (h aclHasher) Hash(key aclKey) uint32 { return uint32(maphash.Comparable(h.seed, key)) }
func (aclHasher) Equal(a, b aclKey) bool   { return a == b }

func newACLIndex() aclIndex {
	hasher := aclHasher{maphash.MakeSeed()}
	return aclIndex{
		subjects:     immutable.NewMap[aclKey, ACLSet](hasher),
		rangeLengths: immutable.NewMap[aclKey, []prefixLength](hasher),
	}
}

// with returns the index after adding (change is 1) or removing (-1) an ACL.
func (x aclIndex) with(acl *AccessControlEntryRecord, change int) aclIndex {
	key := aclKeyOf(acl)
	set, _ := x.subjects.Get(key)
	if set = set.with(acl, change); set.Empty() {
		x.subjects = x.subjects.Delete(key)
	} else {
		x.subjects = x.subjects.Set(key, set)
	}
	if key.hosts.IsValid() {
		subject := aclKey{ACLSubject: key.ACLSubject}
		lengths, _ := x.rangeLengths.Get(subject)
		if lengths = countLength(slices.Clone(lengths), key.hosts.Bits(), change); len(lengths) == 0 {
			x.rangeLengths = x.rangeLengths.Delete(subject)
		} else {
			x.rangeLengths = x.rangeLengths.Set(subject, lengths)
		}
	}
	x.textBytes += int64(change * (len(acl.ResourceName) + len(acl.Principal) + len(acl.Host)))
	return x
}

// setACL adds an ACL, or replaces the one with its ID.
func (d *Delta) setACL(acl *AccessControlEntryRecord) {
	d.removeACL(acl.ID)
	d.otherChanges = true
	d.next.acls, d.next.aclIndex = d.next.acls.set(acl.ID, acl), d.next.aclIndex.with(acl, 1)
}

// removeACL returns false if there is no ACL with the ID.
func (d *Delta) removeACL(id ident.UUID) bool {
	acl, ok := d.next.acls.get(id)
	if ok {
		d.otherChanges = true
		d.next.acls, d.next.aclIndex = d.next.acls.delete(id), d.next.aclIndex.with(acl, -1)
	}
	return ok
}
