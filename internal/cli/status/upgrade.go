package status

import (
	"fmt"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/release"
)

// unfinalizedUpgrade describes how long a rollback stays possible, or returns "".
func unfinalizedUpgrade(rs *hwv1alpha1.ReplicaSet) string {
	version := release.Version(rs.Status.FormatVersion())
	switch {
	case version == 0 || version >= release.Current:
		return ""
	case rs.Status.Format.FinalizesAt != nil:
		return fmt.Sprintf("The nodes can be rolled back to %s until %s, when the operator finalizes the upgrade. "+
			"Until then, deleting a topic is final.", version, rs.Status.Format.FinalizesAt.UTC().Format(time.RFC3339))
	case release.Version(rs.Spec.FormatVersion) == version:
		return fmt.Sprintf("The cluster stores the formats of %s, in which deleting a topic is final. "+
			"To let an upgrade be finalized, remove spec.formatVersion.", version)
	}
	return ""
}
