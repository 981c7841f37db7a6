package cli

import (
	"context"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/cli/status"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// Users that the inspection specs impersonate.
const (
	viewer = "viewer" // highwater-cli-view
	oncall = "oncall" // highwater-cli-view, highwater-cli-connect and the viewer certificate
)

// Output that depends on elections, scheduling and the machine.
var (
	statusMasks = []mask{
		{`\n {13}(\S)`, " $1"}, // Line breaks depend on the length of durations.
		{`leader 100\d in epoch \d+`, "leader <voter> in epoch <n>"},
		{`(?m)^(100\d +- +)(Leader|Current)`, "${1}<current>"},
		{`first expiry \S+ \(\S+\)`, "first expiry <time and holder>"},
		{`(?m)^(Version: +)[^\s;]+`, "${1}<version>"},
		{`(?m)^(\d+ +\S+ +\S+ +\S+ +)[^\s-]\S*`, "${1}<version>"},
		{`\d+% of`, "<n>% of"},
		{`(?m)^(\d+ .* )\S+$`, "${1}<host>"},
	}
	auditMasks = []mask{{`metadata offset \d+`, "metadata offset <n>"}}
)

// inspection is a cluster from testdata/inspect.yaml.
type inspection struct {
	*fw.Cluster
	plugin *plugin
}

func newInspection() *inspection {
	c := fw.NewCluster(fw.Setup{Manifests: "test/e2e/cli/testdata/inspect.yaml"})
	f := &inspection{c, newPlugin(c)}
	BeforeAll(func(ctx SpecContext) {
		if !c.Dedicated() {
			fw.NotRun("the inspection specs install ClusterRoles; use a cluster that exists only for the suite")
		}
		fw.Must(c.Kubectl(ctx, "apply", "-k", fw.Path("config/cli")))
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "create", "rolebinding", "view", "--clusterrole=highwater-cli-view", "--user="+viewer, "--user="+oncall))
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "create", "rolebinding", "connect", "--clusterrole=highwater-cli-connect", "--user="+oncall))
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "create", "role", "viewer", "--verb=get", "--resource=secrets", "--resource-name=logs-viewer-tls"))
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "create", "rolebinding", "viewer", "--role=viewer", "--user="+oncall))
		Eventually(ctx, f.run).WithArguments("status").Should(HaveField("Code", session.ExitOK))
	})
	return f
}

// run runs a command as oncall.
func (f *inspection) run(ctx context.Context, args ...string) result {
	GinkgoHelper()
	return f.plugin.run(ctx, append(args, "--as", oncall, "--timeout", fw.Seconds(30).String())...)
}

func (f *inspection) status(ctx context.Context) status.Report {
	GinkgoHelper()
	return decode[status.Report](f.run(ctx, "status", "-o", "json"))
}

func (f *inspection) produce(ctx context.Context, records int) {
	GinkgoHelper()
	r := f.plugin.runWithInput(ctx, strings.Repeat("record\n", records), "produce", fw.Topic, "--as", oncall, "--timeout", fw.Seconds(30).String())
	Expect(r.Code).To(Equal(session.ExitOK), r.String())
}

func (f *inspection) awaitISR(ctx context.Context, isr ...int32) {
	GinkgoHelper()
	Eventually(ctx, f.Partition).WithArguments(fw.Topic).Should(HaveField("Status.ISR", ConsistOf(isr)))
}

func (f *inspection) awaitHealthy(ctx context.Context) {
	GinkgoHelper()
	Eventually(ctx, f.status).Within(fw.Seconds(180)).Should(And(
		HaveField("Health", status.Healthy), HaveField("Operations", BeEmpty()), HaveField("Notes", BeEmpty())))
}

func (f *inspection) patchSpec(ctx context.Context, spec string) {
	GinkgoHelper()
	fw.Must(f.Kubectl(ctx, "-n", f.Namespace, "patch", "hwrs", fw.ReplicaSetName, "--type=merge", "-p", `{"spec":`+spec+`}`))
}
