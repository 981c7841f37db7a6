package listeners

import (
	"testing"

	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestAnUnavailableProviderDelaysTheSpecOnlyForABrokerWithoutKeys(t *testing.T) {
	const sso = "{name: sso, port: 9093, tls: true, authentication: [OIDC], oidc: {issuer: a}}"
	g, snap := NewWithT(t), snapshotWith(t, sso, sso, sso)
	snap.Reports = map[int32]nodeapi.Report{0: {OIDC: []nodeapi.OIDCProblem{{Listener: "CLIENT_9093", HasKeys: true, Message: "status 503"}}}}
	g.Expect(Progress(snap, nil)).To(BeEmpty())
	g.Expect(Warnings(snap)).To(ConsistOf(HaveField("Reason", hwv1alpha1.EventOIDCProviderUnavailable)))
	snap.RS.Status.Listeners = Statuses(snap, nil)
	g.Expect(snap.RS.Status.Listeners).To(ConsistOf(HaveField("OIDCProblem", HaveSuffix("uses those that it has: status 503"))))
	g.Expect(Warnings(snap)).To(BeEmpty())

	snap.Reports[1] = nodeapi.Report{OIDC: []nodeapi.OIDCProblem{{Listener: "CLIENT_9093", Message: "status 503"}}}
	g.Expect(Progress(snap, nil)).To(ConsistOf(HaveField("Message", HavePrefix("broker 1 accepts no OIDC token on listener sso"))))
	g.Expect(Statuses(snap, nil)).To(ConsistOf(And(HaveField("OIDCBrokers.WithStaleKeys", []int32{0}), HaveField("OIDCBrokers.WithoutKeys", []int32{1}))))
	clear(snap.Pods)
	g.Expect(Statuses(snap, nil)).To(ConsistOf(HaveField("OIDCProblem", "")))
}
