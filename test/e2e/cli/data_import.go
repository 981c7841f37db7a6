package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("import", Ordered, Label("cli", "cli-data"), func() {
	c := fw.NewCluster(fw.Setup{Manifests: fw.Samples})
	p := newPlugin(c)
	const kafkasDefaults = "--broker-config=log.retention.hours=168"
	fixture := fw.Path("test/e2e/cli/testdata/data-kafkatopics.yaml")

	It("prints Topics that the API server and the operator accept", fw.Limit(5*time.Minute), func(ctx SpecContext) {
		r := p.runWithInput(ctx, publicKafkaTopics(), "import", fixture, "-", "-r", fw.ReplicaSetName, kafkasDefaults)
		Expect(r.Code).To(Equal(session.ExitProblem), r.String())
		Expect(r.Stderr).To(And(ContainSubstring("raised segment.bytes"), HaveSuffix("Converted 30 topics with 1 warning.\n")))
		applyTopics(ctx, c, r.Stdout)
	})

	It("prints Users that the API server accepts", fw.Limit(time.Minute), func(ctx SpecContext) {
		stories := string(fw.Must(os.ReadFile(fw.Path("internal/cli/importer/testdata/users"))))
		users := regexp.MustCompile(`(?m)^apiVersion: replication.*\nkind: User\nmetadata:\n(?:(?:  .*|spec:)\n)+`).FindAllString(stories, -1)
		Expect(users).NotTo(BeEmpty())
		manifests := regexp.MustCompile(`(?m)^  namespace: .*\n`).ReplaceAllString(strings.Join(users, "---\n"), "")
		fw.Must(c.KubectlWithInput(ctx, manifests, "create", "-n", c.Namespace, "--dry-run=server", "-f", "-"))
	})

	It("reads the same specs back from the running cluster", fw.NeedsLocal, fw.Limit(time.Minute), func(ctx SpecContext) {
		specs := func(args ...string) map[string]hwv1alpha1.TopicSpec {
			byTopic := map[string]hwv1alpha1.TopicSpec{}
			for _, topic := range decode[hwv1alpha1.TopicList](p.run(ctx, append(args, "-r", fw.ReplicaSetName, "-o", "json")...)).Items {
				topic.Spec.Topic = topic.EffectiveTopic()
				byTopic[topic.Spec.Topic] = topic.Spec
			}
			return byTopic
		}
		seeds := strings.Join(fw.Must(c.Local.Seeds(ctx)), ",")
		Eventually(ctx, specs).WithArguments("import", "--bootstrap-server", seeds, "--exclude", "orders|public-.*").
			Should(BeComparableTo(specs("import", fixture, kafkasDefaults, "--broker-config=min.insync.replicas=2"))) // as in the ReplicaSet
	})
})

// publicKafkaTopics returns a KafkaTopic for each set of configs in the operator's sample of public manifests.
func publicKafkaTopics() string {
	var sources []struct {
		Configs []json.RawMessage `json:"configs"`
	}
	Expect(yaml.Unmarshal(fw.Must(os.ReadFile(fw.Path("controllers/testdata/kafkatopic-configs.yaml"))), &sources)).To(Succeed())
	var manifests strings.Builder
	for i, source := range sources {
		for j, config := range source.Configs {
			fmt.Fprintf(&manifests, "---\n{apiVersion: kafka.strimzi.io/v1beta2, kind: KafkaTopic, metadata: {name: public-%d-%d}, spec: {partitions: 1, replicas: 3, config: %s}}\n", i, j, config)
		}
	}
	return manifests.String()
}

// applyTopics applies manifests and waits until all Topics in the namespace are accepted and ready.
func applyTopics(ctx SpecContext, c *fw.Cluster, manifests string) {
	GinkgoHelper()
	fw.Must(c.KubectlWithInput(ctx, manifests, "apply", "-n", c.Namespace, "-f", "-"))
	Eventually(ctx, func(g Gomega) {
		var topics hwv1alpha1.TopicList
		g.Expect(c.Client.List(ctx, &topics, client.InNamespace(c.Namespace))).To(Succeed())
		for i := range topics.Items {
			g.Expect(&topics.Items[i]).To(And(fw.HaveTrue(hwv1alpha1.PartitionAccepted), fw.HaveTrue(hwv1alpha1.PartitionReady)))
		}
	}).WithTimeout(fw.Seconds(240)).Should(Succeed())
}
