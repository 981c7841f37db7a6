package security

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	"github.com/onsi/gomega/gexec"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/charthook"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var pluginLabel = Label("plugin")

// pluginUsers has each type of User, and each with different permissions.
const pluginUsers = `
{apiVersion: v1, kind: ServiceAccount, metadata: {name: reader}}
---
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata: {name: writer}
spec:
  replicaSetRef: {name: logs}
  authentication: {type: Password}
  acls: [{resource: {type: Topic, name: orders}, operations: [Write]}]
---
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata: {name: reader}
spec:
  replicaSetRef: {name: logs}
  authentication: {type: ServiceAccount, serviceAccountRef: {name: reader}}
  acls:
  - {resource: {type: Topic, name: orders}, operations: [Read]}
  - {resource: {type: Group, name: billing}, operations: [Read]}
---
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata: {name: outsider}
spec:
  replicaSetRef: {name: logs}
  authentication: {type: Certificate}
  acls:
  - {resource: {type: Topic, name: orders}, operations: [Read, Write, DescribeConfigs]}
  - {resource: {type: Cluster}, operations: [Describe, DescribeConfigs]}
`

var _ = Describe("the plugin, with the documented roles on a cluster without a plaintext listener", Ordered, ContinueOnFailure, label, pluginLabel, func() {
	c := fw.NewCluster(fw.Setup{})
	t := newTerminal(c)
	limit := fw.Limit(5 * time.Minute)
	eventually := func(ctx context.Context, args string) AsyncAssertion {
		return Eventually(ctx, t.plugin).WithArguments(args)
	}
	writeFile := func(content []byte) string {
		path := filepath.Join(GinkgoT().TempDir(), "file")
		Expect(os.WriteFile(path, content, 0o600)).To(Succeed())
		return path
	}

	BeforeAll(func(ctx SpecContext) {
		rs := newReplicaSet(c)
		rs.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{}
		rs.Spec.Listeners = &[]hwv1alpha1.Listener{
			{Name: "sasl", Port: 9096, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512, hwv1alpha1.AuthenticationServiceAccount}},
			{Name: "outside", Port: 9097, Type: hwv1alpha1.ListenerNodePort, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationCertificate}},
		}
		start(ctx, c, rs)
		fw.Must(c.KubectlWithInput(ctx, pluginUsers, "-n", c.Namespace, "apply", "-f", "-"))
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "wait", "--for=condition=Ready", "--timeout="+fw.Seconds(120).String(), "hwu", "--all"))
		t.bindRoles(ctx)
	})

	It("falls back to the objects without the viewer certificate, and prints the remedy", limit, func(ctx SpecContext) {
		const remedy = "--verb=get --resource=secrets --resource-name=logs-viewer-tls\n"
		eventually(ctx, "status").Should(fw.ExitWith(0, "Healthy", "Showing what the operator last reported", remedy))
		eventually(ctx, "partition orders").Should(fw.ExitWith(0, "The metadata cannot be read", remedy))
		Expect(t.plugin(ctx, "audit")).To(fw.ExitWith(1, remedy))
		Expect(t.plugin(ctx, "plan --lose 0")).To(fw.ExitWith(1, remedy))
	})

	It("reads the cluster with the viewer certificate, and no other Secret", limit, func(ctx SpecContext) {
		Expect(t.Script(ctx, strings.ReplaceAll(t.documented("docs/cli.md", "The viewer certificate"), "--group=", "--user="))).To(fw.ExitWith(0))
		eventually(ctx, "status -o json").Should(fw.ExitWith(0, `"live": true`, `"usedBytes"`))
		eventually(ctx, "status").Should(fw.ExitWith(0, "Secured:     yes", "certificates valid", "Listener:    sasl at", "(TLS, Certificate)"))
		eventually(ctx, "partition orders -o json").Should(And(fw.ExitWith(0, `"source": "Metadata"`, `"logEndOffset"`), Not(ContainSubstring("may be incomplete"))))
		eventually(ctx, "audit").Should(fw.ExitWith(0, "Consistent", "3 replicas on 3 brokers"))
		for _, secret := range []string{"secrets", "secret/logs-operator-tls", "secret/logs-cluster-ca", "secret/writer"} {
			Expect(t.Script(ctx, "kubectl get "+secret+" --as "+pluginUser+" -n "+c.Namespace)).To(fw.ExitWith(1, "Forbidden"))
		}
	})

	It("plans changes, also with Users among the manifests", limit, func(ctx SpecContext) {
		eventually(ctx, "plan --lose 0").Should(fw.ExitWith(0))
		rs := c.ReplicaSet(ctx)
		rs.Spec.Replicas++
		manifest := fw.Must(yaml.Marshal(map[string]any{
			"apiVersion": hwv1alpha1.GroupVersion.String(), "kind": hwv1alpha1.KindReplicaSet, "metadata": map[string]string{"name": rs.Name}, "spec": rs.Spec,
		}))
		users := strings.Replace(pluginUsers, "[Write]", "[Write, Read]", 1)
		eventually(ctx, "plan -f "+writeFile(append(manifest, "---"+users...))).Should(fw.ExitWith(0, "writer", "spec.replicas"))
		eventually(ctx, "restart --dry-run").Should(fw.ExitWith(0))
	})

	It("produces and consumes as each type of User", limit, func(ctx SpecContext) {
		Expect(t.plugin(ctx, "produce orders --value none")).To(fw.ExitWith(2, "accepts anonymous clients; pass --user", "outside (TLS, Certificate)"))
		Expect(t.plugin(ctx, "consume orders --user writer --listener outside")).To(fw.ExitWith(1, "--resource-name=writer\n"))
		for _, user := range []string{"writer", "reader", "outsider"} {
			t.applyRemedy(ctx, "groups --user "+user)
		}
		eventually(ctx, "consume orders --user writer --listener outside").Should(fw.ExitWith(2, "listener outside does not accept the credentials of User writer"))
		eventually(ctx, "produce orders --value password --user writer").Should(fw.ExitWith(0, "Wrote 1 record"))
		eventually(ctx, "produce orders --value certificate --user outsider").Should(fw.ExitWith(0, "Wrote 1 record"))
		eventually(ctx, "consume orders --user outsider").Should(fw.ExitWith(0, "password\ncertificate\n"))
		eventually(ctx, "consume orders --user reader --group billing --follow --count 1").Should(fw.ExitWith(0, "password\n"))
		eventually(ctx, "consume orders --user reader --group billing").Should(fw.ExitWith(0, "certificate\n"))
		eventually(ctx, "groups billing --user reader").Should(fw.ExitWith(0, "orders"))
	})

	It("takes a client properties file", limit, func(ctx SpecContext) {
		for _, user := range []string{"writer", "outsider"} {
			file := writeFile(readSecret(ctx, c, user).Data[hwv1alpha1.UserKeyJavaConfig])
			Expect(t.plugin(ctx, "produce orders --value file --command-config "+file)).To(fw.ExitWith(0, "Wrote 1 record"))
		}
		secret := readSecret(ctx, c, "writer").Data
		wrong := strings.ReplaceAll(string(secret[hwv1alpha1.UserKeyJavaConfig]), string(secret[hwv1alpha1.UserKeyPassword]), "hunter2")
		Expect(t.plugin(ctx, "consume orders --follow --command-config "+writeFile([]byte(wrong)))).
			To(And(fw.ExitWith(1, "listener sasl rejected the credentials"), Not(ContainSubstring("hunter2"))))
	})

	It("names the missing ACL instead of retrying", limit, func(ctx SpecContext) {
		for args, rule := range map[string]string{
			"produce orders --value denied --user reader":                                   `{type: Topic, name: "orders"}, operations: [Write]`,
			"produce other --value denied --user writer":                                    `{type: Topic, name: "other"}, operations: [Write]`,
			"consume orders --user writer":                                                  `{type: Topic, name: "orders"}, operations: [Read]`,
			"consume orders --follow --user writer":                                         `{type: Topic, name: "orders"}, operations: [Read]`,
			"consume orders --group other --user reader":                                    `{type: Group, name: "other"}, operations: [Read]`,
			"consume orders --group other --follow --user reader":                           `{type: Group, name: "other"}, operations: [Read]`,
			"consume orders --group other --follow --group-protocol consumer --user reader": `{type: Group, name: "other"}, operations: [Read]`,
			"groups billing --user writer":                                                  `{type: Group, name: "billing"}, operations: [Describe]`,
		} {
			Expect(t.plugin(ctx, args)).To(fw.ExitWith(1, rule), args)
		}
		Expect(t.plugin(ctx, "groups --user outsider")).To(fw.ExitWith(4, `User:CN=outsider is not allowed to Describe the Group "billing"`))
	})

	It("explains access, as far as the User may see it", limit, func(ctx SpecContext) {
		eventually(ctx, "access topic orders --operation Write --user outsider").
			Should(And(fw.ExitWith(0, "User:writer", "User:CN=outsider", `Allow Write on Topic "orders"`), Not(ContainSubstring("reader"))))
		Expect(t.plugin(ctx, "access user User:writer --user outsider -o json")).To(fw.ExitWith(0, `"effect": "Allowed"`))
		Expect(t.plugin(ctx, "access topic orders --user writer")).To(And(fw.ExitWith(0, "User:writer"), Not(ContainSubstring("outsider"))))
		Expect(t.plugin(ctx, "access user User:CN=outsider --user writer")).To(fw.ExitWith(1, "may only see its own access"))
	})

	It("passes the chart's test, which cleans up its User", fw.NeedsLocal, limit, func(ctx SpecContext) {
		// The local cluster has no DNS. The last value of a property counts.
		local := "bootstrap.servers=" + fw.Must(c.Local.Address(ctx, 0, "client-9096")) + "\nssl.endpoint.identification.algorithm=\n"
		kube := interceptor.NewClient(c.Client, interceptor.Funcs{
			Get: func(ctx context.Context, kube client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
				err := kube.Get(ctx, key, o)
				if secret, is := o.(*corev1.Secret); is && err == nil {
					secret.Data[hwv1alpha1.UserKeyJavaConfig] = append(secret.Data[hwv1alpha1.UserKeyJavaConfig], local...)
				}
				return err
			},
		})
		var out strings.Builder
		Expect(charthook.SmokeTest{Client: kube, Namespace: c.Namespace, ReplicaSet: fw.ReplicaSetName, Out: &out}.Run(ctx)).To(Succeed())
		Expect(out.String()).To(And(ContainSubstring("consumed on listener sasl"), ContainSubstring("ok: User highwater-helm-test is deleted")))
	})

	It("restarts and rebalances, and waits for both", fw.Limit(10*time.Minute), func(ctx SpecContext) {
		Expect(t.plugin(ctx, "restart --wait")).To(fw.ExitWith(0, "complete"))
		Expect(t.plugin(ctx, "rebalance --wait")).To(fw.ExitWith(0, "complete"))
		eventually(ctx, "audit").Should(fw.ExitWith(0, "Consistent"))
	})

	It("ends consume --follow when its User is deleted", limit, func(ctx SpecContext) {
		for _, user := range []string{"reader", "outsider"} {
			follower := fw.Must(gexec.Start(t.pluginCommand(ctx, "consume orders --follow --user "+user), GinkgoWriter, GinkgoWriter))
			Eventually(ctx, follower.Out).Should(gbytes.Say("password"))
			fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "delete", "hwu", user))
			Eventually(ctx, follower).Should(gexec.Exit(1))
			// The operator removes the ACLs and the login grant, and either can take effect first.
			Expect(follower.Err).To(gbytes.Say("rejected the|is not allowed to Read"))
		}
	})
})

var _ = Describe("the plugin during a migration to mutual TLS", Ordered, label, pluginLabel, func() {
	c := fw.NewCluster(fw.Setup{})
	t := newTerminal(c)

	It("reads the nodes in every stage", fw.Limit(20*time.Minute), func(ctx SpecContext) {
		startWithoutTLS(ctx, c)
		t.bindRoles(ctx)
		Expect(t.Script(ctx, strings.ReplaceAll(t.documented("docs/cli.md", "The viewer certificate"), "--group=", "--user="))).To(fw.ExitWith(0))
		editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Paused = false })

		liveIn := map[hwv1alpha1.TLSStage]bool{}
		Eventually(ctx, func(g Gomega) {
			status := c.ReplicaSet(ctx).Status
			g.Expect(status.TLS).NotTo(BeNil())
			out := t.plugin(ctx, "partition orders -o json")
			if strings.Contains(out, `"source": "Metadata"`) && strings.Contains(out, `"logEndOffset"`) {
				liveIn[status.TLS.Stage] = true
			}
			g.Expect(c.ReplicaSet(ctx)).To(fw.HaveFalse(hwv1alpha1.ReplicaSetSecured).WithReason(hwv1alpha1.ReasonPlaintextListener))
		}).Within(fw.Seconds(600)).Should(Succeed())
		Expect(liveIn).To(And(HaveKey(hwv1alpha1.TLSAccept), HaveKey(hwv1alpha1.TLSPrefer), HaveKey(hwv1alpha1.TLSRequire)))
		Eventually(ctx, t.plugin).WithArguments("audit").Should(fw.ExitWith(0, "Consistent"))
		Eventually(ctx, t.plugin).WithArguments("produce orders --value anonymous").Should(fw.ExitWith(0))
	})
})

var _ = Describe("the install guide", Ordered, label, pluginLabel, func() {
	c := fw.NewCluster(fw.Setup{})
	t := newTerminal(c)

	It("leads from the production sample to a first authenticated record", fw.Limit(10*time.Minute), func(ctx SpecContext) {
		Expect(t.Script(ctx, t.documented("docs/install.md", "Create a production cluster"))).To(fw.ExitWith(0, "Wrote 1 record", "\nhello\n"))
	})
})
