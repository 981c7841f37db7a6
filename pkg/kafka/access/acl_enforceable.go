package access

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// ErrRangesDisabled means that an ACL would be enforced if the cluster had host ranges enabled.
var ErrRangesDisabled = errors.New("CIDR ranges are not enabled; set the ReplicaSet's spec.authorization.hostRanges, " +
	"which raises the feature " + metadata.FeatureACL + " to 1")

// applicable has the operations that requests need on each resource type, apart from Describe, which all have. The
// other types belong to delegation tokens, whose APIs no client can use.
var applicable = map[kmsg.ACLResourceType]uint32{
	kmsg.ACLResourceTypeTopic:           bit(kmsg.ACLOperationRead) | bit(kmsg.ACLOperationWrite) | administer,
	kmsg.ACLResourceTypeGroup:           bit(kmsg.ACLOperationRead) | bit(kmsg.ACLOperationDelete) | configure,
	kmsg.ACLResourceTypeCluster:         bit(kmsg.ACLOperationClusterAction) | bit(kmsg.ACLOperationIdempotentWrite) | administer,
	kmsg.ACLResourceTypeTransactionalId: bit(kmsg.ACLOperationWrite) | bit(opTwoPhaseCommit),
}

const (
	configure  = 1<<kmsg.ACLOperationDescribeConfigs | 1<<kmsg.ACLOperationAlterConfigs
	administer = 1<<kmsg.ACLOperationCreate | 1<<kmsg.ACLOperationDelete | 1<<kmsg.ACLOperationAlter | configure
)

// CheckEnforceable returns the reason why no request can match an ACL. ranges is the image's ACLHostRanges.
//
// It accepts an Allow whose operation does not apply to the resource type. Such an ACL can imply Describe, and tools
// create it when they combine several operations with several resources.
func CheckEnforceable(e *ACLEntry, ranges bool) error {
	if kind, name, _ := strings.Cut(e.Principal, ":"); (kind != identity.UserType || name == "") && !IsGroup(e.Principal) {
		return fmt.Errorf("no client has the principal %.100q; use User:NAME, User:*, or Group:NAME for a group in OIDC tokens", e.Principal)
	}
	if _, isNote := NotedAllow(e); IsGroup(e.Principal) && !allows(e) && !isNote {
		return errGroupDenied
	}
	resource, op := kmsg.ACLResourceType(e.ResourceType), kmsg.ACLOperation(e.Operation)
	if resource == kmsg.ACLResourceTypeTopic && !namesTopics(e) {
		return fmt.Errorf("no topic name can match %.100q; use a topic name, the Literal name *, "+
			"or a Prefixed pattern without *", e.ResourceName)
	}
	ops, known := applicable[resource]
	ops |= bit(kmsg.ACLOperationAll) | bit(kmsg.ACLOperationDescribe)
	if known && ops&bit(op) == 0 && e.PermissionType == int8(kmsg.ACLPermissionTypeDeny) {
		return fmt.Errorf("no request needs %s on the resource type %s, so denying it has no effect; "+
			"use another operation or resource type", op, resource)
	}
	return CheckHost(e.Host, ranges)
}

func namesTopics(e *ACLEntry) bool {
	switch e.ResourceName {
	case metadata.ACLWildcard:
		return !isPrefixed(e)
	case ".", "..":
		return isPrefixed(e)
	}
	return topicname.Check(e.ResourceName) == nil
}

// CheckHost is the part of CheckEnforceable for the host.
func CheckHost(host string, ranges bool) error {
	if host == metadata.ACLWildcard {
		return nil
	}
	if address, err := netip.ParseAddr(host); err == nil && !strings.Contains(host, "/") {
		if address.Unmap().IsUnspecified() || address.IsMulticast() {
			return fmt.Errorf("no client has the address %.100q; use * for all hosts", host)
		}
		return nil
	}
	switch hosts, err := netip.ParsePrefix(host); {
	case err != nil:
		return fmt.Errorf("the host %.100q matches no client; use *, an IP address or a CIDR range", host)
	case hosts.Addr().Is4In6():
		return fmt.Errorf("the range %s is IPv4-mapped, and matches no client; write it as an IPv4 range", host)
	case !ranges:
		return fmt.Errorf("the host is %s, but %w", host, ErrRangesDisabled)
	}
	return nil
}

// NeedsRanges reports whether an ACL is enforced exactly while host ranges are enabled.
func NeedsRanges(e *ACLEntry) bool { return errors.Is(CheckEnforceable(e, false), ErrRangesDisabled) }

// ACLSummary identifies an ACL in a message, without its host.
func ACLSummary(e *ACLEntry) string {
	return fmt.Sprintf("%s %s on %s %.100q for %.100q", kmsg.ACLPermissionType(e.PermissionType),
		kmsg.ACLOperation(e.Operation), kmsg.ACLResourceType(e.ResourceType), e.ResourceName, e.Principal)
}

// Unenforced describes the stored ACLs that no request can match, or returns "". Earlier releases and Kafka accept them.
func Unenforced(image *metadata.Image) string {
	var denies, allows int
	var example string
	ranges := image.ACLHostRanges()
	for e := range image.ACLs() {
		err := CheckEnforceable(e, ranges)
		if err == nil {
			continue
		}
		denial := e.PermissionType == int8(kmsg.ACLPermissionTypeDeny)
		if example == "" || denial && denies == 0 {
			example = fmt.Sprintf("%s: %v", ACLSummary(e), err)
		}
		if denial {
			denies++
		} else {
			allows++
		}
	}
	if example == "" {
		return ""
	}
	return fmt.Sprintf("%d Deny and %d Allow ACLs have no effect, such as %s", denies, allows, example)
}
