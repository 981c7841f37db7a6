package daily

import (
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/status"
	"github.com/highwater-io/highwater/pkg/release"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("The nodes' versions", Ordered, Label("daily", "daily-versions"), fw.NeedsLocal, func() {
	c := fw.NewTenancy(func(s *hwv1alpha1.ReplicaSetSpec) {
		s.Replicas, s.Quorum = 1, hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumDedicated}
		s.FormatVersion = int32(release.Previous)
	})
	var version string

	It("are those of the binaries, on brokers and on voters", func(ctx SpecContext) {
		version = strings.TrimSpace(string(fw.Must(c.Admin.Command(ctx, "kubectl-highwater version").Output())))
		Eventually(ctx, c.ReplicaSet).Should(HaveField("Status", And(
			HaveField("Version", version), HaveField("Nodes", And(HaveLen(2), HaveEach(HaveField("Version", version)))))))
		Expect(fw.PluginJSON[status.Report](ctx, c.Admin, "status").Nodes).To(HaveEach(HaveField("Version", version)))
	})

	It("come with whether a rollback is possible", func(ctx SpecContext) {
		Eventually(ctx, c.Admin.Plugin).WithArguments("status").Should(fw.ExitWith(0, version+"; can be rolled back to "+release.Previous.String()))
		Expect(c.Admin.Script(ctx, fmt.Sprintf(`kubectl patch hwrs logs --type=merge -p '{"spec":{"formatVersion":%d}}'`, release.Current))).To(fw.ExitWith(0))
		Eventually(ctx, c.Admin.Plugin).WithArguments("status").Should(fw.ExitWith(0, version+"; no rollback"))
	})
})
