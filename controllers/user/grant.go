package user

import (
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// holder identifies a User in the credential ID of its login grant. The UID keeps a recreated User from admitting the
// certificates of its predecessor. The type and the name let the operator clean up after a User that no longer exists.
type holder struct {
	kind hwv1alpha1.UserAuthenticationType
	name string
	uid  types.UID
	// namespace is set only for a tenant's User.
	namespace string
}

func holderOf(u *hwv1alpha1.User) holder {
	h := holder{kind: u.Spec.Authentication.Type, name: u.Name, uid: u.UID}
	if tenancy.IsTenant(u) {
		h.namespace = u.Namespace
	}
	return h
}

func (h holder) credential() string {
	return access.GrantUser{Type: string(h.kind), Name: h.name, UID: string(h.uid), Namespace: h.namespace}.Credential()
}

// String names the User in the ReplicaSet's events.
func (h holder) String() string {
	return ifSet(h.namespace, h.namespace+"/") + h.name
}

func parseHolder(grant access.LoginGrant) (holder, bool) {
	u, ours := grant.User()
	if !ours || u.Credential() != grant.Credential || len(validation.IsDNS1123Subdomain(u.Name)) > 0 {
		return holder{}, false
	}
	h := holder{kind: hwv1alpha1.UserAuthenticationType(u.Type), name: u.Name, uid: types.UID(u.UID), namespace: u.Namespace}
	return h, h.namespace == "" || len(validation.IsDNS1123Label(h.namespace)) == 0
}
