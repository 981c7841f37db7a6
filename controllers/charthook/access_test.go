package charthook

import (
	"testing"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
)

func secured(name string, methods ...hwv1alpha1.AuthenticationMethod) hwv1alpha1.ListenerStatus {
	return hwv1alpha1.ListenerStatus{Name: name, Security: &hwv1alpha1.ListenerSecurity{TLS: true, Authentication: methods}}
}

func TestTheRoundTripUsesAListenerThatThePodCanUse(t *testing.T) {
	g := NewWithT(t)
	plain, outside, pending := hwv1alpha1.ListenerStatus{Name: "plain"}, secured("outside", "Certificate"), secured("pending", "Plain")
	outside.Type, pending.State = hwv1alpha1.ListenerNodePort, hwv1alpha1.ListenerPending
	set := &hwv1alpha1.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{ClientAccess: hwv1alpha1.ClientAccessOpen}}
	set.Status.Listeners = []hwv1alpha1.ListenerStatus{pending, outside, plain, secured("tls", "Plain")}
	g.Expect(testListener(omission.InForce(set))).To(HaveField("Name", "tls"))
	set.Status.Listeners = set.Status.Listeners[:3]
	g.Expect(testListener(omission.InForce(set))).To(Equal(plain))
	set.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{}
	g.Expect(testListener(omission.InForce(set))).To(Equal(outside))
	set.Status.Listeners = []hwv1alpha1.ListenerStatus{plain}
	g.Expect(testListener(omission.InForce(set))).Error().To(MatchError(ContainSubstring("none is Ready and accepts a User")))
	set.Spec.Authorization, set.Status.Listeners = nil, []hwv1alpha1.ListenerStatus{secured("sso", "OIDC"), plain}
	g.Expect(testListener(omission.InForce(set))).To(Equal(plain), "the test has no token from a provider")
}

func TestTheAPIServerAcceptsTheUserForEachKindOfListener(t *testing.T) {
	g := NewWithT(t)
	test := SmokeTest{Namespace: "default", ReplicaSet: "logs", ServiceAccount: hwv1alpha1.ServiceAccountReference{Namespace: "system", Name: "test"}}
	for want, l := range map[hwv1alpha1.UserAuthenticationType]hwv1alpha1.ListenerStatus{
		hwv1alpha1.UserPassword:       secured("tls", "ServiceAccount", "ScramSHA256"),
		hwv1alpha1.UserCertificate:    secured("tls", "Certificate"),
		hwv1alpha1.UserServiceAccount: secured("tls", "ServiceAccount"),
	} {
		u := test.testUser(l, testName+"-abcde")
		g.Expect(api.Create(t.Context(), u, client.DryRunAll)).To(Succeed())
		g.Expect(u.Spec.Authentication.Type).To(Equal(want))
	}
}
