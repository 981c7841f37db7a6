package apiview

import (
	"slices"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// MaxRequestLead is how far the time of a request for a restore point or an erasure may be ahead of the clock. A later
// one is mistyped.
const MaxRequestLead = 5 * time.Minute

// AwaitsImport reports whether a restore has yet to import all of its source's metadata. Unlike a node, the operator may have no
// image or an outdated one, and then goes by the ReplicaSet.
func AwaitsImport(rs *resolved.ReplicaSet, image *metadata.Image) bool {
	if image != nil {
		if progress, started := marks.RestoreStarted(image); started {
			return !progress.Done
		}
	}
	if restore := rs.Status.Restore; restore != nil {
		return restore.BackupTime == nil || image != nil // Such an image is older than the status.
	}
	return rs.Spec.TieredStorage.Source() != nil
}

// RestoreAdvances reports whether a reason of Restored=False needs no administrator.
func RestoreAdvances(reason string) bool {
	return slices.Contains([]string{hwv1alpha1.ReasonPending, hwv1alpha1.ReasonWaitingForBrokers, hwv1alpha1.ReasonRecovering, hwv1alpha1.ReasonCopying}, reason)
}
