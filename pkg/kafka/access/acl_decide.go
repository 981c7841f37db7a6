package access

import (
	"net/netip"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Caller is the principal and the address of a request.
type Caller struct {
	PrincipalType, PrincipalName string
	// Host is the zero value if it is unknown. Only ACLs for all hosts apply then.
	Host netip.Addr
}

// Verdict is the outcome of a check.
type Verdict uint8

const (
	// NotAllowed means that no ACL allows or denies the operation.
	NotAllowed Verdict = iota
	// Denied means that an ACL denies the operation.
	Denied
	// Allowed means that an ACL allows the operation and none denies it.
	Allowed
)

// Rules are the ACLs that apply to one caller and resource type: those for its principal or User:*, and for its host, a
// range that contains it, or all hosts.
type Rules []metadata.ACLSet

// RulesFor looks up a caller's rules.
func RulesFor(image *metadata.Image, caller Caller, resourceType kmsg.ACLResourceType) Rules {
	// Inlining keeps the slice on the caller's stack, unless more than 4 ranges match.
	return appendRules(make(Rules, 0, 8), image, caller, resourceType)
}

func appendRules(r Rules, image *metadata.Image, caller Caller, resourceType kmsg.ACLResourceType) Rules {
	own := metadata.ACLSubject{PrincipalType: caller.PrincipalType, PrincipalName: caller.PrincipalName, ResourceType: int8(resourceType)}
	everyone := metadata.ACLSubject{PrincipalType: identity.UserType, PrincipalName: metadata.ACLWildcard, ResourceType: int8(resourceType)}
	r = append(r, image.ACLSet(own), image.ACLSet(everyone))
	if host := caller.Host.Unmap().WithZone(""); host.IsValid() {
		own.Host, everyone.Host = host, host
		r = append(r, image.ACLSet(own), image.ACLSet(everyone))
		r = image.AppendACLRangeSets(r, own)
		r = image.AppendACLRangeSets(r, everyone)
	}
	return r
}

// Check decides an operation on one resource, as Kafka's StandardAuthorizer does. It does not allocate, and its cost
// depends on the number of different prefix lengths among the rules, not on the number of ACLs.
func (r Rules) Check(op kmsg.ACLOperation, name string) Verdict {
	return r.check(op, name, metadata.ACLSet.On)
}

// CheckAny decides whether an operation is allowed on at least one resource, existing or not (KIP-679). It looks for an
// ACL among the caller's rules that allows the operation and that no denial covers completely.
func (r Rules) CheckAny(op kmsg.ACLOperation) Verdict {
	verdict := NotAllowed
	for _, set := range r {
		for e := range set.All() {
			if e.PermissionType != int8(kmsg.ACLPermissionTypeAllow) || allowing(op)&bit(kmsg.ACLOperation(e.Operation)) == 0 {
				continue
			}
			name, rightsOn := patternOf(e)
			if verdict = r.check(op, name, rightsOn); verdict == Allowed {
				return Allowed
			}
		}
	}
	return verdict
}

// patternOf returns the arguments of check for all resources that an ACL matches.
func patternOf(e *ACLEntry) (name string, rightsOn func(metadata.ACLSet, string) metadata.ACLRights) {
	switch {
	case isPrefixed(e):
		return e.ResourceName, metadata.ACLSet.OnPrefix
	case e.ResourceName == metadata.ACLWildcard:
		return "", metadata.ACLSet.OnPrefix
	}
	return e.ResourceName, metadata.ACLSet.On
}

func (r Rules) check(op kmsg.ACLOperation, name string, rightsOn func(metadata.ACLSet, string) metadata.ACLRights) Verdict {
	var rights metadata.ACLRights
	for _, set := range r {
		rights = rights.Union(rightsOn(set, name))
	}
	switch {
	case rights.Deny&(bit(op)|bit(kmsg.ACLOperationAll)) != 0: // a denial implies nothing
		return Denied
	case rights.Allow&allowing(op) != 0:
		return Allowed
	}
	return NotAllowed
}

// allowing returns the operations whose permission includes op.
func allowing(op kmsg.ACLOperation) uint32 {
	bits := bit(op) | bit(kmsg.ACLOperationAll)
	switch op {
	case kmsg.ACLOperationDescribe:
		bits |= bit(kmsg.ACLOperationRead) | bit(kmsg.ACLOperationWrite) | bit(kmsg.ACLOperationDelete) | bit(kmsg.ACLOperationAlter)
	case kmsg.ACLOperationDescribeConfigs:
		bits |= bit(kmsg.ACLOperationAlterConfigs)
	}
	return bits
}

func bit(op kmsg.ACLOperation) uint32 { return 1 << uint8(op) }
