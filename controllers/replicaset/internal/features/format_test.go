package features

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestWhenAnUpgradeIsFinalized(t *testing.T) {
	type status = hwv1alpha1.FormatStatus
	now := time.Unix(1_800_000_000, 0)
	in := func(d time.Duration) *status {
		return &status{Version: 4, FinalizesAt: new(metav1.NewTime(now.Add(d)))}
	}
	upgraded, previous := Releases{0: 5, 1: 5}, &status{Version: 4}
	for name, c := range map[string]struct {
		spec         hwv1alpha1.ReplicaSetSpec
		stored, want *status
		releases     Releases
		due          bool
	}{
		"0.3.0":                          {releases: Releases{0: 3, 1: 4}},
		"0.4.0":                          {releases: Releases{0: 4, 1: 4}, want: previous},
		"0.4.0, and a node not yet seen": {releases: Releases{0: 4}},
		"woken on this release":          {releases: upgraded, want: in(finalizeDelay)},
		"a node has not reported":        {stored: previous, releases: Releases{0: 5}, want: previous},
		"during the delay":               {stored: in(time.Hour), releases: upgraded, want: in(time.Hour)},
		"after the delay":                {stored: in(0), releases: upgraded, want: in(0), due: true},
		"after it, with a node down":     {stored: in(0), releases: Releases{0: 5}, want: in(0)},
		"after it, while hibernated":     {stored: in(0), want: in(0)},
		"after it, while paused":         {spec: hwv1alpha1.ReplicaSetSpec{Paused: true}, stored: in(0), releases: upgraded, want: in(0)},
		"a rollback cancels the delay":   {stored: in(0), releases: Releases{0: 4, 1: 5}, want: previous},
		"held":                           {spec: hwv1alpha1.ReplicaSetSpec{FormatVersion: 4}, stored: in(0), releases: upgraded, want: previous},
		"requested":                      {spec: hwv1alpha1.ReplicaSetSpec{FormatVersion: 5}, stored: previous, releases: upgraded, want: previous, due: true},
		"a later release is requested":   {spec: hwv1alpha1.ReplicaSetSpec{FormatVersion: 6}, stored: previous, releases: upgraded, want: previous},
		"new":                            {stored: &status{}, releases: upgraded, want: &status{}, due: true},
		"new, with a node pending":       {stored: &status{}, releases: Releases{0: 5}, want: &status{}, due: true},
		"new, before any node runs":      {stored: &status{}, want: &status{}},
		"new, and held":                  {spec: hwv1alpha1.ReplicaSetSpec{FormatVersion: 4}, stored: &status{}, releases: upgraded, want: previous},
		"new, with the previous image":   {stored: &status{}, releases: Releases{0: 4}, want: previous},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			rs := &hwv1alpha1.ReplicaSet{Spec: c.spec, Status: hwv1alpha1.ReplicaSetStatus{Format: c.stored, Quorum: &hwv1alpha1.QuorumStatus{}}}
			snap := observed.Snapshot{RS: rs, Now: now, Nodes: []specs.Node{{ID: 0}, {ID: 1}}}
			g.Expect(Format(snap, c.releases)).To(BeComparableTo(c.want))
			next, due := finalization(snap, c.releases)
			g.Expect(due).To(Equal(c.due))
			if due {
				g.Expect(next.obstacle(snap, c.releases)).NotTo(ContainSubstring("nodes"))
			}
		})
	}
}
