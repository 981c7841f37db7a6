package metadata

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
)

// userPrefix turns the user name of a SCRAM credential or a quota into a principal.
const userPrefix = "User:"

// principalKey orders the ACLs by principal.
type principalKey struct {
	principal string
	id        ident.UUID
}

func (k principalKey) compare(other principalKey) int {
	return cmp.Or(strings.Compare(k.principal, other.principal), k.id.Compare(other.id))
}

// ACLsOfPrincipal iterates, by ID, over the ACLs that name exactly this principal. It does not scan the others.
func (im *Image) ACLsOfPrincipal(principal string) iter.Seq[*AccessControlEntryRecord] {
	return func(yield func(*AccessControlEntryRecord) bool) {
		it := im.principalACLs.iterator()
		for it.Seek(principalKey{principal: principal}); !it.Done(); {
			if key, acl, _ := it.Next(); key.principal != principal || !yield(acl) {
				return
			}
		}
	}
}

// ChangedPrincipals returns, in order, the principals whose ACLs, SCRAM credentials or quotas may have changed.
func (d *Delta) ChangedPrincipals() []string {
	return slices.Compact(slices.Sorted(slices.Values(d.principals)))
}

func (d *Delta) changePrincipal(principal string) {
	d.otherChanges = true
	if !d.filling {
		d.principals = append(d.principals, principal)
	}
}

// indexByPrincipal must be called before the ACL with an ID is replaced by next, or removed if next is nil.
func (d *Delta) indexByPrincipal(id ident.UUID, next *AccessControlEntryRecord) {
	if old, ok := d.next.acls.get(id); ok {
		d.changePrincipal(old.Principal)
		d.next.principalACLs = d.next.principalACLs.delete(principalKey{old.Principal, id})
	}
	if next != nil {
		d.changePrincipal(next.Principal)
		d.next.principalACLs = d.next.principalACLs.set(principalKey{next.Principal, id}, next)
	}
}

func (d *Delta) changeQuotaEntity(entity []QuotaEntity) {
	d.otherChanges = true
	for _, part := range entity {
		if part.EntityType == "user" && part.EntityName != nil {
			d.changePrincipal(userPrefix + *part.EntityName)
		}
	}
}

// changeAllPrincipals marks every principal that occurs in either image.
func (d *Delta) changeAllPrincipals() {
	for _, im := range []*Image{d.base, &d.next} {
		for acl := range im.ACLs() {
			d.changePrincipal(acl.Principal)
		}
		for credential := range im.ScramCredentials() {
			d.changePrincipal(userPrefix + credential.Name)
		}
		for entity := range im.Quotas() {
			d.changeQuotaEntity(entity)
		}
	}
}
