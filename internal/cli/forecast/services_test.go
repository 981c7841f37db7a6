package forecast

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestNewServicesDoNotBlockAPlan(t *testing.T) {
	for _, kind := range []hwv1alpha1.ListenerType{hwv1alpha1.ListenerNodePort, hwv1alpha1.ListenerLoadBalancer, hwv1alpha1.ListenerClusterIP, hwv1alpha1.ListenerRoute} {
		f := newFixture(t, newReplicaSet(3), partitions("orders", 3, 3)...)
		plan := f.plan(f.spec(func(s *spec) {
			s.TLS, s.Listeners = &hwv1alpha1.TLSSpec{}, &[]hwv1alpha1.Listener{{Name: "outside", Port: 9097, Type: kind, TLS: true}}
		}))
		f.equal([]Notice{}, plan.Blockers)
	}
}
