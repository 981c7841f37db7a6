package access

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// ACLEntry is an ACL. Its numbers are those of kmsg's ACL enumerations.
type ACLEntry = metadata.AccessControlEntryRecord

// Limits on the text of an ACL.
const (
	MaxResourceNameBytes = 1024
	MaxPrincipalBytes    = 1024
	MaxHostBytes         = 255
)

// ClusterName is the name of the only resource of type Cluster.
const ClusterName = "kafka-cluster"

// opTwoPhaseCommit (KIP-939) is the highest operation. kmsg has no name for it.
const opTwoPhaseCommit = kmsg.ACLOperationDescribeTokens + 1

// ACLEntryOf returns the ACL that a creation describes, without an ID.
func ACLEntryOf(c *kmsg.CreateACLsRequestCreation) ACLEntry {
	return ACLEntry{
		ResourceType: int8(c.ResourceType), ResourceName: c.ResourceName, PatternType: int8(c.ResourcePatternType),
		Principal: c.Principal, Host: c.Host, Operation: int8(c.Operation), PermissionType: int8(c.PermissionType),
	}
}

// ValidateACL checks that an ACL is well-formed and within the limits. A new ACL must also pass CheckEnforceable.
func ValidateACL(e *ACLEntry) error {
	switch {
	case !within(e.ResourceType, kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeUser):
		return fmt.Errorf("resource type %d is invalid; use a specific type, such as Topic, Group or Cluster", e.ResourceType)
	case !within(e.PatternType, kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypePrefixed):
		return fmt.Errorf("pattern type %d is invalid; use Literal or Prefixed", e.PatternType)
	case !within(e.Operation, kmsg.ACLOperationAll, opTwoPhaseCommit):
		return fmt.Errorf("operation %d is invalid; use a specific operation or All", e.Operation)
	case !within(e.PermissionType, kmsg.ACLPermissionTypeDeny, kmsg.ACLPermissionTypeAllow):
		return fmt.Errorf("permission type %d is invalid; use Allow or Deny", e.PermissionType)
	case kmsg.ACLResourceType(e.ResourceType) == kmsg.ACLResourceTypeCluster && e.ResourceName != ClusterName:
		return errors.New("the name of the Cluster resource must be " + ClusterName)
	case e.ResourceName == "":
		return errors.New("the resource name is empty; use the literal name * for all resources")
	case len(e.ResourceName) > MaxResourceNameBytes:
		return tooLong("resource name", e.ResourceName, MaxResourceNameBytes)
	case len(e.Principal) > MaxPrincipalBytes:
		return tooLong("principal", e.Principal, MaxPrincipalBytes)
	case len(e.Host) > MaxHostBytes:
		return tooLong("host", e.Host, MaxHostBytes)
	case !strings.Contains(e.Principal, ":"):
		return fmt.Errorf("principal %q has no type; use the form User:NAME", e.Principal)
	}
	return nil
}

func within[T ~int8](code int8, lowest, highest T) bool {
	return T(code) >= lowest && T(code) <= highest
}

func tooLong(field, text string, limit int) error {
	return fmt.Errorf("the %s has %d bytes, above the limit of %d", field, len(text), limit)
}
