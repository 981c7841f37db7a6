package forecast

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestTLSIsPlannedInStagesWithoutSecrets(t *testing.T) {
	earlier := newReplicaSet(3)
	earlier.Status.ClusterID = "q1Sh-9_ISia_zwGINzRvyQ"
	earlier.Spec.Paused = true
	f := newFixture(t, earlier, partitions("orders", 3, 3)...)
	f.equal(&hwv1alpha1.TLSSpec{}, f.last.replicaSet().Spec.TLS)
	// stages returns the number of restarts into each stage.
	stages := func(plan *Plan) map[string]int {
		counts := map[string]int{}
		for _, step := range plan.Steps {
			if _, stage, found := strings.Cut(step.Detail, "(TLS stage "); found && step.Action == RestartPod {
				counts[strings.TrimSuffix(stage, ")")]++
			}
		}
		return counts
	}
	secured := f.spec(func(s *spec) {
		s.Paused = false
		s.TLS = &hwv1alpha1.TLSSpec{ClusterCA: &hwv1alpha1.CertificateAuthority{Secret: &hwv1alpha1.SecretReference{Name: "unreadable"}}}
	})
	// The last pod of a rolling update can skip a stage.
	f.equal(map[string]int{"Accept": 5, "Prefer": 5, "Require": 6}, stages(f.plan(secured)))
	f.apply(secured)
	f.equal(0, len(all[*corev1.Secret](f.last.api.store)))
	f.expect(f.plan(f.last.replicaSet()))
	f.expect(f.plan(f.spec(func(s *spec) { s.TLS = nil })))
}
