package specs

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/release"
)

// ReadsTokenGroups reports whether the brokers may be given oidc.groups. A new cluster has no format version yet.
func ReadsTokenGroups(rs *hwv1alpha1.ReplicaSet) bool {
	version := rs.Status.FormatVersion()
	return version == 0 || version >= int32(release.OIDCGroups.Since)
}
