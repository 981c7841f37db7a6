package access

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// ACLFilter selects ACLs. A nil string and the value Any match everything.
type ACLFilter kmsg.DeleteACLsRequestFilter

// Validate rejects codes that Kafka does not define.
func (f *ACLFilter) Validate() error {
	switch {
	case !within(int8(f.ResourceType), kmsg.ACLResourceTypeAny, kmsg.ACLResourceTypeUser):
		return unknownCode("resource type", int8(f.ResourceType))
	case !within(int8(f.ResourcePatternType), kmsg.ACLResourcePatternTypeAny, kmsg.ACLResourcePatternTypePrefixed):
		return unknownCode("pattern type", int8(f.ResourcePatternType))
	case !within(int8(f.Operation), kmsg.ACLOperationAny, opTwoPhaseCommit):
		return unknownCode("operation", int8(f.Operation))
	case !within(int8(f.PermissionType), kmsg.ACLPermissionTypeAny, kmsg.ACLPermissionTypeAllow):
		return unknownCode("permission type", int8(f.PermissionType))
	}
	return nil
}

func unknownCode(field string, code int8) error {
	return fmt.Errorf("the filter's %s %d is unknown; use Any to match all", field, code)
}

// Matches reports whether the filter selects an ACL. Principals, hosts and operations are compared as they are: User:*
// selects only the ACLs for User:*.
func (f *ACLFilter) Matches(e *ACLEntry) bool {
	return (f.ResourceType == kmsg.ACLResourceTypeAny || int8(f.ResourceType) == e.ResourceType) &&
		(f.Operation == kmsg.ACLOperationAny || int8(f.Operation) == e.Operation) &&
		(f.PermissionType == kmsg.ACLPermissionTypeAny || int8(f.PermissionType) == e.PermissionType) &&
		nilOr(f.Principal, e.Principal) && nilOr(f.Host, e.Host) && f.matchesPattern(e)
}

func (f *ACLFilter) matchesPattern(e *ACLEntry) bool {
	switch {
	case f.ResourcePatternType != kmsg.ACLResourcePatternTypeMatch:
		return (f.ResourcePatternType == kmsg.ACLResourcePatternTypeAny || int8(f.ResourcePatternType) == e.PatternType) &&
			nilOr(f.ResourceName, e.ResourceName)
	case f.ResourceName == nil:
		return true
	}
	return covers(e, *f.ResourceName) // Match selects every ACL that applies to the named resource (KIP-290).
}

// covers reports whether an ACL's pattern applies to the resource with that name.
func covers(e *ACLEntry, name string) bool {
	if isPrefixed(e) {
		return strings.HasPrefix(name, e.ResourceName)
	}
	return e.ResourceName == name || e.ResourceName == metadata.ACLWildcard
}

// Includes reports whether an ACL applies to every resource, operation and host of another. It ignores their principals and
// permissions, implied operations, and host ranges.
func Includes(e, other *ACLEntry) bool {
	return e.ResourceType == other.ResourceType && covers(e, other.ResourceName) &&
		(!isPrefixed(other) || isPrefixed(e) || e.ResourceName == metadata.ACLWildcard) &&
		(e.Operation == other.Operation || e.Operation == int8(kmsg.ACLOperationAll)) &&
		(e.Host == other.Host || e.Host == metadata.ACLWildcard)
}

func nilOr(wanted *string, actual string) bool { return wanted == nil || *wanted == actual }

func isPrefixed(e *ACLEntry) bool { return e.PatternType == int8(kmsg.ACLResourcePatternTypePrefixed) }
