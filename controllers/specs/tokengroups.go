package specs

import (
	"cmp"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/release"
)

// ReadsTokenGroups reports whether the brokers may be given oidc.groups. Those of an earlier release would reject
// every token. A new cluster has a status.format without a version; an existing one has none until its nodes have reported.
func ReadsTokenGroups(rs *hwv1alpha1.ReplicaSet) bool {
	format := rs.Status.Format
	return format != nil && cmp.Or(format.Version, rs.Spec.FormatVersion, int32(release.Current)) >= 5
}
