package features

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
)

// finalizeDelay is how long a rollback stays possible once every node is upgraded. It covers one daily cycle of traffic.
const finalizeDelay = 24 * time.Hour

// Format returns the next status.format. It is pure, and releases is nil if the nodes were not queried.
//
// The status is nil until every node of an existing cluster has been seen to run at least the previous release. That of a
// new cluster has no version for as long as it can be finalized without a delay, because it has nothing to roll back to.
func Format(snap observed.Snapshot, releases Releases) *hwv1alpha1.FormatStatus {
	stored, version := snap.RS.Status.Format, snap.FormatVersion()
	if version >= release.Current {
		return &hwv1alpha1.FormatStatus{Version: int32(version)}
	}
	if stored == nil && snap.IsNew() {
		stored = &hwv1alpha1.FormatStatus{}
	}
	isNew := stored != nil && stored.Version == 0
	requested, older := release.Version(snap.RS.Spec.FormatVersion), len(releases.Before(release.Current)) > 0
	switch {
	case len(releases) == 0, version == 0 && len(releases.Before(release.Previous)) > 0, stored == nil && len(releases.unknown(snap)) > 0:
		return withoutDeadline(stored, requested != 0)
	case isNew && !older && requested != release.Previous:
		return stored
	}
	next := &hwv1alpha1.FormatStatus{Version: int32(release.Previous)}
	switch {
	case older || requested != 0:
	case stored != nil && stored.FinalizesAt != nil: // A node that is down does not restart the delay.
		next.FinalizesAt = stored.FinalizesAt
	case len(releases.unknown(snap)) == 0:
		next.FinalizesAt = new(metav1.NewTime(snap.Timestamp().Add(finalizeDelay)))
	}
	return next
}

func withoutDeadline(stored *hwv1alpha1.FormatStatus, held bool) *hwv1alpha1.FormatStatus {
	if stored == nil || !held {
		return stored
	}
	return &hwv1alpha1.FormatStatus{Version: stored.Version}
}

// finalization returns the change that finalizes an upgrade, if it is due.
func finalization(snap observed.Snapshot, releases Releases) (c change, due bool) {
	if snap.FormatVersion() >= release.Current {
		return c, false
	}
	c = change{feature: metadata.FeatureFormat, to: int16(release.Current), needs: release.Current, field: "spec.formatVersion"}
	if requested := release.Version(snap.RS.Spec.FormatVersion); requested != 0 {
		return c, requested == release.Current
	}
	c.field, c.byDefault = "the default of spec.formatVersion", true
	format := Format(snap, releases)
	switch {
	case format == nil || len(releases) == 0 || len(releases.Before(release.Current)) > 0:
		return c, false
	case format.Version == 0:
		// All pods of a new cluster have one image. Waiting for one that cannot start would leave deletions final.
		c.needs = 0
		return c, true
	}
	return c, len(releases.unknown(snap)) == 0 && format.FinalizesAt != nil && !snap.Now.Before(format.FinalizesAt.Time) && !snap.RS.Spec.Paused
}
