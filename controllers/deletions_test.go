package controllers_test

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

var _ = Describe("A deletion by a client", func() {
	It("becomes one event that names the principal, on the Topic or else the ReplicaSet", core, func(ctx SpecContext) {
		f := newTopicFixture(ctx)
		rs := f.start(ctx, nil)
		Expect(api.Create(ctx, f.newTopic("invoices", 1))).To(Succeed())
		Eventually(f.hasKafkaTopic).WithArguments("invoices").Should(BeTrue())
		deleted := func(of nodeapi.Deleted, name string) nodeapi.Fact {
			return nodeapi.Fact{Kind: nodeapi.ClientDeleted, Time: time.Now(), Deletion: nodeapi.Deletion{Of: of, Name: name, Principal: "User:mallory"}}
		}
		f.cluster.Tell(0, deleted(nodeapi.DeletedTopic, "invoices"), deleted(nodeapi.DeletedGroup, "a\nb"))
		events := func(kind, name string) []string { return f.events(ctx, kind, name, hwv1alpha1.EventDeletedByClient) }
		Eventually(events).WithArguments(hwv1alpha1.KindReplicaSet, rs.Name).Should(ConsistOf(HavePrefix(`User:mallory deleted group "a\nb"`)))
		Expect(events(hwv1alpha1.KindTopic, "invoices")).To(ConsistOf(HavePrefix("User:mallory deleted topic invoices")))
	})
})
