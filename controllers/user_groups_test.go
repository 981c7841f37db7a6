package controllers_test

import (
	"maps"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

var _ = Describe("A User's groups", func() {
	const lock = "share.record.lock.duration.ms"
	locks := func(ms hwv1alpha1.ConfigValue) func(*hwv1alpha1.UserSpec) {
		return func(s *hwv1alpha1.UserSpec) {
			s.Groups = []hwv1alpha1.UserGroup{{Name: "workers", Config: map[string]hwv1alpha1.ConfigValue{lock: ms}}}
		}
	}

	It("are configured before it has access, by one User at a time, and reset with the last entry", func(ctx SpecContext) {
		f := newUserFixture(ctx)
		configs := func() map[string]string {
			return maps.Collect(f.cluster.Image().Config(metadata.ResourceGroup, "workers").All())
		}
		keptByMirrors := func() map[string]string { return marks.SpecifiedConfigs(f.cluster.Image(), "workers") }
		first := eventuallyUser(ctx, f.createUser(ctx, "a", locks("1")), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonInvalidSpec)
		Expect(f.aclsOf("User:a")).To(BeEmpty())
		change(ctx, first, func(u *hwv1alpha1.User) { locks("20000")(&u.Spec) })
		eventuallyGranted(ctx, first)
		second := eventuallyUser(ctx, f.createUser(ctx, "b", locks("40000")), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonAlreadyClaimed)
		Expect(configs()).To(Equal(map[string]string{lock: "20000"}))

		change(ctx, first, func(u *hwv1alpha1.User) { u.Spec.Groups = nil })
		eventuallyGranted(ctx, second)
		Expect(eventuallyGranted(ctx, first).Status.Groups).To(BeEmpty())
		Eventually(configs).Should(Equal(map[string]string{lock: "40000"}))
		Eventually(keptByMirrors).Should(Equal(configs()))

		By("reverting another writer")
		Expect(f.cluster.Access().AlterGroupConfig(ctx, "workers", map[string]string{lock: "15000"}, nil)).To(Succeed())
		Eventually(configs).Should(Equal(map[string]string{lock: "40000"}))
		change(ctx, second, func(u *hwv1alpha1.User) { u.Spec.Groups = nil })
		Eventually(configs).Should(BeEmpty())
		Eventually(keptByMirrors).Should(BeEmpty())
	})
})
