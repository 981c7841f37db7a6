package features

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestWhenAnUpgradeIsFinalized(t *testing.T) {
	type status = hwv1alpha1.FormatStatus
	now := time.Unix(1_800_000_000, 0)
	in := func(d time.Duration) *status {
		return &status{Version: 5, FinalizesAt: new(metav1.NewTime(now.Add(d)))}
	}
	pinned := func(version int32) hwv1alpha1.ReplicaSetSpec {
		return hwv1alpha1.ReplicaSetSpec{FormatVersion: version}
	}
	paused := hwv1alpha1.ReplicaSetSpec{Paused: true}
	old, upgraded := Releases{0: 5, 1: 5}, Releases{0: 6, 1: 6}
	unversioned, previous := &status{Version: 4}, &status{Version: 5}
	pending := &status{Version: 4, FinalizesAt: in(time.Hour).FinalizesAt}
	for name, c := range map[string]struct {
		spec         hwv1alpha1.ReplicaSetSpec
		stored, want *status
		level        int16 // in the metadata, which is unknown for 0
		releases     Releases
		raisesTo     int16
	}{
		"0.4.0":                           {releases: Releases{0: 4, 1: 5}},
		"0.4.0, seen by 0.5.0's operator": {stored: unversioned, releases: Releases{0: 4, 1: 5}},
		"0.5.0, and a node not yet seen":  {releases: Releases{0: 5}},
		"woken on this release":           {releases: upgraded, want: unversioned, raisesTo: 5},
		"0.5.0 is not finalized":          {stored: pending, releases: old, want: unversioned, raisesTo: 5},
		"nor do all its nodes run":        {stored: pending, releases: Releases{0: 5}, want: unversioned},
		"and it is paused":                {spec: paused, stored: pending, releases: old, want: unversioned},
		"and it is held":                  {spec: pinned(4), stored: unversioned, releases: upgraded, want: unversioned},
		"and this release is requested":   {spec: pinned(6), stored: unversioned, releases: old, want: unversioned, raisesTo: 5},
		"its deadline is not inherited":   {stored: pending, level: 5, releases: upgraded, want: in(finalizeDelay)},
		"0.5.0 is finalized":              {stored: previous, releases: old, want: previous},
		"upgraded":                        {stored: previous, releases: upgraded, want: in(finalizeDelay)},
		"a node has not reported":         {stored: previous, releases: Releases{0: 6}, want: previous},
		"during the delay":                {stored: in(time.Hour), releases: upgraded, want: in(time.Hour)},
		"after the delay":                 {stored: in(0), releases: upgraded, want: in(0), raisesTo: 6},
		"after it, with a node down":      {stored: in(0), releases: Releases{0: 6}, want: in(0)},
		"after it, while hibernated":      {stored: in(0), want: in(0)},
		"after it, while paused":          {spec: paused, stored: in(0), releases: upgraded, want: in(0)},
		"a rollback cancels the delay":    {stored: in(0), releases: Releases{0: 5, 1: 6}, want: previous},
		"held":                            {spec: pinned(5), stored: in(0), releases: upgraded, want: previous},
		"requested":                       {spec: pinned(6), stored: previous, releases: upgraded, want: previous, raisesTo: 6},
		"a later release is requested":    {spec: pinned(7), stored: previous, releases: upgraded, want: previous},
		"new":                             {stored: &status{}, releases: upgraded, want: &status{}, raisesTo: 6},
		"new, with a node pending":        {stored: &status{}, releases: Releases{0: 6}, want: &status{}, raisesTo: 6},
		"new, before any node runs":       {stored: &status{}, want: &status{}},
		"new, from a backup of 0.5.0":     {stored: &status{}, level: 5, releases: upgraded, want: &status{}, raisesTo: 6},
		"new, and held":                   {spec: pinned(5), stored: &status{}, releases: upgraded, want: &status{}, raisesTo: 5},
		"new, and held at its level":      {spec: pinned(5), stored: &status{}, level: 5, releases: upgraded, want: previous},
		"new, for Apache Kafka":           {spec: pinned(4), stored: &status{}, releases: upgraded, want: unversioned},
		"new, with the previous image":    {stored: &status{}, releases: old, want: &status{}, raisesTo: 5},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			rs := &resolved.ReplicaSet{Spec: c.spec, Status: hwv1alpha1.ReplicaSetStatus{Format: c.stored, Quorum: &hwv1alpha1.QuorumStatus{}}}
			snap := observed.Snapshot{RS: rs, Now: now, Nodes: []specs.Node{{ID: 0}, {ID: 1}}}
			if c.level != 0 {
				started := imagetest.With(metadata.Empty(), &metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)})
				snap.State.Image = imagetest.With(started, &metadata.FeatureLevelRecord{Name: metadata.FeatureFormat, FeatureLevel: c.level})
			}
			g.Expect(Format(snap, c.releases)).To(BeComparableTo(c.want))
			next, due := finalization(snap, c.releases)
			g.Expect(due).To(Equal(c.raisesTo != 0))
			if due {
				g.Expect(next.to).To(Equal(c.raisesTo))
				g.Expect(next.obstacle(snap, c.releases)).NotTo(ContainSubstring("nodes"))
			}
		})
	}
}
