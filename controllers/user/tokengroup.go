package user

import (
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// checkTokenGroup returns an error for the User of a group that no token can have.
func (o *observed) checkTokenGroup(u *hwv1alpha1.User) error {
	name, isGroup := u.TokenGroup()
	if isGroup && !slices.ContainsFunc(tenancy.GroupPrefixes(o.set), func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
		return fmt.Errorf("no token can have the group %s; set oidc.groups on a listener of ReplicaSet %s, "+
			"and start the group's name with its prefix", name, o.set.Name)
	}
	return nil
}
