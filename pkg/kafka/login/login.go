// Package login defines login grants, with which the operator admits the credentials of a User.
//
// A certificate or a ServiceAccount token stays valid until it expires, so deleting a User cannot end its access unless
// the brokers also require something that the operator can withdraw. That is a grant: an ACL that allows the principal
// to Describe the resource of type User whose name is the credential's ID. It reaches all brokers through the metadata
// log, in a record that Kafka's tools can read, and permits nothing in Kafka.
package login

import (
	"iter"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// Grant admits one credential of a principal.
type Grant struct {
	// Principal is in Kafka's notation, such as User:CN=orders.
	Principal string
	// Credential identifies the credential.
	Credential string
}

// ACL returns the ACL that stores the grant, without an ID.
func (g Grant) ACL() metadata.AccessControlEntryRecord {
	return metadata.AccessControlEntryRecord{
		ResourceType: int8(kmsg.ACLResourceTypeUser), ResourceName: g.Credential, PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
		Principal: g.Principal, Host: "*", Operation: int8(kmsg.ACLOperationDescribe), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
	}
}

// GrantOf returns the grant that an ACL stores, if it stores one.
func GrantOf(acl *metadata.AccessControlEntryRecord) (Grant, bool) {
	grant := Grant{Principal: acl.Principal, Credential: acl.ResourceName}
	want := grant.ACL()
	if acl.ResourceType != want.ResourceType || acl.PatternType != want.PatternType || acl.Host != want.Host ||
		acl.Operation != want.Operation || acl.PermissionType != want.PermissionType {
		return Grant{}, false
	}
	return grant, true
}

// Grants iterates over the grants in an image.
func Grants(image *metadata.Image) iter.Seq[Grant] {
	return func(yield func(Grant) bool) {
		for acl := range image.ACLs() {
			if grant, ok := GrantOf(acl); ok && !yield(grant) {
				return
			}
		}
	}
}

// In reports whether the grant exists in an image.
func (g Grant) In(image *metadata.Image) bool { return image.HasACL(g.ACL()) }

// HasAny reports whether a principal, in Kafka's notation, has a grant for any credential. A wildcard ACL is not a
// grant for other principals.
func HasAny(image *metadata.Image, principal string) bool {
	for range grantsOf(image, principal) {
		return true
	}
	return false
}

func grantsOf(image *metadata.Image, principal string) iter.Seq[Grant] {
	subject := metadata.ACLSubject{ResourceType: int8(kmsg.ACLResourceTypeUser)}
	subject.PrincipalType, subject.PrincipalName, _ = strings.Cut(principal, ":")
	return func(yield func(Grant) bool) {
		for acl := range image.ACLSet(subject).All() {
			if grant, ok := GrantOf(acl); ok && !yield(grant) {
				return
			}
		}
	}
}
