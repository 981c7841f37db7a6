package security

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/e2e/cluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// The local backend has no DNS and its brokers advertise loopback addresses, so the tools get another bootstrap address and
// do not compare host names. Everything else comes from the Secret.
var _ = Describe("The Secret of a User", Ordered, ContinueOnFailure, Label("user-tools"), fw.NeedsLocal, func() {
	BeforeAll(func(ctx SpecContext) {
		for _, command := range [][]string{{"kcat", "-V"}, {fw.Path("hack/kafka/fetch.sh")}} {
			if _, err := cluster.Run(ctx, "", command[0], command[1:]...); err != nil {
				fw.NotRun("%v; install kcat, Java and Maven", err)
			}
		}
	})
	c := newUserCluster(&hwv1alpha1.AuthorizationSpec{})

	for _, kind := range typesWithSecret {
		It("configures Kafka's tools and kcat for the type "+string(kind), fw.Limit(3*time.Minute), func(ctx SpecContext) {
			name, tokenPath := strings.ToLower(string(kind)), filepath.Join(GinkgoT().TempDir(), "token")
			_, l := c.create(ctx, name, kind, func(s *hwv1alpha1.UserSpec) {
				switch kind {
				case hwv1alpha1.UserServiceAccount:
					s.Secret = &hwv1alpha1.UserSecret{TokenPath: tokenPath}
				case hwv1alpha1.UserPassword:
					s.Authentication.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: "source"}
					Expect(c.Client.Create(ctx, &corev1.Secret{
						ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: "source", Labels: map[string]string{hwv1alpha1.PasswordSourceLabel: "true"}},
						StringData: map[string]string{"password": `#a"b\n; c=,'$x\`},
					})).To(Succeed())
				default:
				}
			})
			Expect(os.WriteFile(tokenPath, []byte(l.token), 0o600)).To(Succeed())
			Eventually(ctx, l.produces).WithArguments("ready").Should(Succeed())
			dir := l.mount()
			_, seed := l.bootstrap(ctx)

			java := func(input, class, side string, args ...string) string {
				GinkgoHelper()
				return fw.Must(cluster.Run(ctx, input, "env", append([]string{
					"KAFKA_JVM_ARGS=-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file://" + tokenPath, fw.Path("hack/kafka/run.sh"), "org.apache.kafka.tools." + class,
					"--" + side + ".config", filepath.Join(dir, hwv1alpha1.UserKeyJavaConfig), "--topic", fw.Topic,
					"--bootstrap-server", seed, "--" + side + "-property", "ssl.endpoint.identification.algorithm=",
				}, args...)...))
			}
			written := []string{"java-" + name}
			java(written[0]+"\n", "ConsoleProducer", "producer", "--sync")
			if kind != hwv1alpha1.UserServiceAccount {
				kcat := func(input string, args ...string) string {
					GinkgoHelper()
					return fw.Must(cluster.Run(ctx, input, "env", append([]string{
						"-C", dir, "kcat", "-F", hwv1alpha1.UserKeyKcatConfig, "-b", seed, "-X", "ssl.endpoint.identification.algorithm=none", "-m", "20", "-t", fw.Topic,
					}, args...)...))
				}
				written = append(written, "kcat-"+name)
				kcat(written[1]+"\n", "-P")
				Expect(strings.Fields(kcat("", "-C", "-e"))).To(ContainElements(written))
			}
			count := fmt.Sprint(fw.Must(kadm.NewClient(l.client(ctx)).ListEndOffsets(ctx, fw.Topic))[fw.Topic][0].Offset)
			Expect(strings.Fields(java("", "consumer.ConsoleConsumer", "consumer", "--group", "app-"+name, "--from-beginning", "--max-messages", count))).To(ContainElements(written))
		})
	}
})
