package user

import (
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// checkTokenGroup rejects the User of a group that no token can have.
func (o *observed) checkTokenGroup(u *hwv1alpha1.User) rejection {
	name, isGroup := u.TokenGroup()
	if isGroup && !slices.ContainsFunc(tenancy.GroupPrefixes(o.set), func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
		return reject(hwv1alpha1.ReasonRefused, "no token can have the group %s; set oidc.groups on a listener of ReplicaSet %s, "+
			"and start the group's name with its prefix", name, o.set.Name)
	}
	return rejection{}
}
