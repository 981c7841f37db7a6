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
// new cluster has no version until its level is raised, which needs no delay because it has nothing to roll back to.
func Format(snap observed.Snapshot, releases Releases) *hwv1alpha1.FormatStatus {
	stored, version := snap.RS.Status.Format, snap.FormatVersion()
	if stored == nil && snap.IsNew() {
		stored = &hwv1alpha1.FormatStatus{}
	}
	isNew := stored != nil && stored.Version == 0
	requested, older := release.Version(snap.RS.Spec.FormatVersion), len(releases.Before(release.Current)) > 0
	next := &hwv1alpha1.FormatStatus{Version: int32(max(version, release.Unversioned))}
	switch {
	case version >= release.Current:
	case version < release.Previous && len(releases.Before(release.Previous)) > 0:
		return nil
	case len(releases) == 0, stored == nil && version == 0 && len(releases.unknown(snap)) > 0:
		return withoutDeadline(stored, requested != 0)
	case isNew && version == 0 && requested != release.Unversioned:
		return stored
	case isNew && !older && requested == 0: // A restore has raised the level to that of its backup.
		return stored
	case older || requested != 0 || version < release.Previous:
	case stored != nil && stored.FinalizesAt != nil && stored.Version == next.Version: // A node that is down does not restart the delay.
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

// finalization returns the next change of the format version, if it is due.
//
// The previous release's version has no delay, because this operator cannot roll the nodes back any further.
func finalization(snap observed.Snapshot, releases Releases) (c change, due bool) {
	version, requested := snap.FormatVersion(), release.Version(snap.RS.Spec.FormatVersion)
	c = change{feature: metadata.FeatureFormat, to: int16(release.Current), needs: release.Current, field: "spec.formatVersion"}
	if requested == 0 {
		c.field, c.byDefault = "the default of spec.formatVersion", true
	}
	format, older := Format(snap, releases), len(releases.Before(release.Current)) > 0
	allRun := format != nil && len(releases) > 0 && len(releases.unknown(snap)) == 0
	switch {
	case version >= release.Current, requested == release.Unversioned:
		return c, false
	case requested == release.Current && (version == release.Previous || !older):
		return c, true
	case requested == 0 && !older && len(releases) > 0 && format != nil && format.Version == 0:
		// All pods of a new cluster have one image. Waiting for one that cannot start would leave deletions final.
		c.needs = 0
		return c, true
	case version < release.Previous:
		c.to, c.needs = int16(release.Previous), release.Previous
		return c, requested != 0 || allRun && !snap.RS.Spec.Paused
	}
	return c, allRun && format.FinalizesAt != nil && !snap.Now.Before(format.FinalizesAt.Time) && !snap.RS.Spec.Paused
}
