package forecast

import (
	"testing"

	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestAPlanWaitsForOIDCKeysAsTheOperatorDoes(t *testing.T) {
	everyBroker := []int32{0, 1, 2}
	newIssuer := func(s *spec) { smallerBrokers(s); (*s.Listeners)[0].OIDC.Issuer = "https://other.example" }
	for name, c := range map[string]struct {
		stale, without []int32
		edit           func(*spec)
		// restarts counts the restarted brokers.
		restarts int
		blocker  string
	}{
		"replacement":                      {edit: smallerBrokers, restarts: 3},
		"replacement during an outage":     {stale: everyBroker, edit: smallerBrokers, blocker: "broker 0 keeps its volume, which has the keys of an OIDC provider"},
		"replacement with one broker hit":  {stale: []int32{1}, edit: smallerBrokers, restarts: 1, blocker: "broker 1 keeps its volume"},
		"replacement with a new provider":  {stale: everyBroker, edit: newIssuer, restarts: 3},
		"restart with keys on the volumes": {stale: everyBroker, edit: newImage, restarts: 3},
		"restart of a broker without keys": {without: []int32{1}, edit: newImage, restarts: 1, blocker: "broker 1 to report that it accepts OIDC tokens"},
		"added broker":                     {stale: everyBroker, edit: func(s *spec) { s.Replicas++ }, blocker: "broker 3 accepts no OIDC token"},
	} {
		t.Run(name, func(t *testing.T) {
			g, rs := NewWithT(t), newReplicaSet(3)
			rs.Spec.TLS, rs.Spec.Listeners = &hwv1alpha1.TLSSpec{}, &[]hwv1alpha1.Listener{{
				Name: "sso", Port: 9096, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationOIDC},
				OIDC: &hwv1alpha1.OIDCProvider{Issuer: "https://sso.example"},
			}}
			f := newFixture(t, rs, partitions("orders", 2, 3)...)
			status := &f.last.replicaSet().Status.Listeners[0]
			if len(c.stale)+len(c.without) > 0 {
				status.OIDCBrokers = &hwv1alpha1.OIDCBrokers{WithStaleKeys: c.stale, WithoutKeys: c.without}
			}

			plan := f.plan(f.spec(c.edit))
			restarts := 0
			for _, pod := range plan.Targets(RestartPod) {
				if len(pod) == len("logs-0") {
					restarts++
				}
			}
			g.Expect(restarts).To(Equal(c.restarts), "%+v", plan)
			if c.blocker == "" {
				g.Expect(plan.Blockers).To(BeEmpty())
			} else {
				g.Expect(plan.Blockers).To(ConsistOf(HaveField("Message", ContainSubstring(c.blocker))))
			}
		})
	}
}
