package access

import (
	"iter"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// LoginGrant admits one credential of a principal.
type LoginGrant struct {
	// Principal is in Kafka's notation, such as User:CN=orders.
	Principal string
	// Credential identifies the credential.
	Credential string
}

// ACL returns the ACL that stores the grant, without an ID.
func (g LoginGrant) ACL() metadata.AccessControlEntryRecord {
	return metadata.AccessControlEntryRecord{
		ResourceType: int8(kmsg.ACLResourceTypeUser), ResourceName: g.Credential, PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
		Principal: g.Principal, Host: "*", Operation: int8(kmsg.ACLOperationDescribe), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
	}
}

// LoginGrantOf returns the grant that an ACL stores, if it stores one.
func LoginGrantOf(acl *metadata.AccessControlEntryRecord) (LoginGrant, bool) {
	grant := LoginGrant{Principal: acl.Principal, Credential: acl.ResourceName}
	want := grant.ACL()
	if acl.ResourceType != want.ResourceType || acl.PatternType != want.PatternType || acl.Host != want.Host ||
		acl.Operation != want.Operation || acl.PermissionType != want.PermissionType {
		return LoginGrant{}, false
	}
	return grant, true
}

// LoginGrants iterates over the grants in an image.
func LoginGrants(image *metadata.Image) iter.Seq[LoginGrant] {
	return func(yield func(LoginGrant) bool) {
		for acl := range image.ACLs() {
			if grant, ok := LoginGrantOf(acl); ok && !yield(grant) {
				return
			}
		}
	}
}

// In reports whether the grant exists in an image.
func (g LoginGrant) In(image *metadata.Image) bool { return image.HasACL(g.ACL()) }

// HasLoginGrant reports whether a principal, in Kafka's notation, has a grant for any credential. A wildcard ACL is not a
// grant for other principals.
func HasLoginGrant(image *metadata.Image, principal string) bool {
	for range grantsOf(image, principal) {
		return true
	}
	return false
}

func grantsOf(image *metadata.Image, principal string) iter.Seq[LoginGrant] {
	subject := metadata.ACLSubject{ResourceType: int8(kmsg.ACLResourceTypeUser)}
	subject.PrincipalType, subject.PrincipalName, _ = strings.Cut(principal, ":")
	return func(yield func(LoginGrant) bool) {
		for acl := range image.ACLSet(subject).All() {
			if grant, ok := LoginGrantOf(acl); ok && !yield(grant) {
				return
			}
		}
	}
}
