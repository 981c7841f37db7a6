package security

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// steadyWriter writes a record to fw.Topic every 10 ms, and fails the spec at the first error.
type steadyWriter struct {
	written atomic.Int64
	// stop returns once every record is acknowledged.
	stop func()
}

func startWriter(write func() error, flush func()) *steadyWriter {
	w, done := &steadyWriter{}, make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		defer GinkgoRecover()
		for ticks := time.Tick(10 * time.Millisecond); ; w.written.Add(1) {
			select {
			case <-done:
				return
			case <-ticks:
				Expect(write()).To(Succeed())
			}
		}
	})
	w.stop = sync.OnceFunc(func() { close(done); running.Wait(); flush() })
	DeferCleanup(w.stop)
	return w
}

// franzWriter also requires that no connection breaks, which the client's retries would hide.
func franzWriter(ctx context.Context, l userLogin, id string) *steadyWriter {
	var failures ioFailures
	cl := l.client(ctx, kgo.ClientID(id), kgo.WithHooks(&failures))
	return startWriter(func() error { return cl.ProduceSync(ctx, &kgo.Record{Topic: fw.Topic}).FirstErr() }, func() {
		Expect(failures.Load()).To(BeZero())
		cl.Close()
	})
}

type ioFailures struct{ atomic.Int32 }

func (f *ioFailures) OnBrokerE2E(_ kgo.BrokerMetadata, _ int16, e kgo.BrokerE2E) {
	if e.Err() != nil {
		f.Add(1)
	}
}

// kcatWriter requires that librdkafka logs no error, as it would for a closed connection or a failed login.
func kcatWriter(ctx context.Context, l userLogin, id string) *steadyWriter {
	_, seed := l.bootstrap(ctx)
	kcat := exec.CommandContext(ctx, "kcat", "-F", hwv1alpha1.UserKeyKcatConfig, "-b", seed, "-P", "-t", fw.Topic,
		"-X", "ssl.endpoint.identification.algorithm=none", "-X", "client.id="+id)
	var log bytes.Buffer
	kcat.Dir, kcat.Stderr = l.mount(), &log
	input := fw.Must(kcat.StdinPipe())
	Expect(kcat.Start()).To(Succeed())
	line := strings.Repeat("x", 1023) + "\n" // kcat reads in blocks of this size.
	return startWriter(func() error { _, err := io.WriteString(input, line); return err }, func() {
		Expect(input.Close()).To(Succeed())
		Expect(kcat.Wait()).To(Succeed(), log.String)
		Expect(log.String()).NotTo(MatchRegexp(`(?i)error|fail`))
	})
}

var _ = Describe("A password rotation", Ordered, label, Label("daily", "passwords"), fw.NeedsLocal, func() {
	c := userCluster{fw.NewCluster(fw.Setup{})}
	t := fw.NewTerminal(c.Cluster)
	limit := fw.Limit(3 * time.Minute)
	plugin := func(ctx context.Context, args string) string {
		GinkgoHelper()
		return fw.Transcript(t.Command(ctx, t.Plugin(), append([]string{"-n", c.Namespace}, strings.Fields(args)...)...))
	}
	oldPassword := func(ctx context.Context, u *hwv1alpha1.User) *hwv1alpha1.OldPasswordStatus {
		var latest hwv1alpha1.User
		Expect(c.Client.Get(ctx, client.ObjectKeyFromObject(u), &latest)).To(Succeed())
		return latest.Status.OldPassword
	}
	usedBy := func(ids ...any) OmegaMatcher {
		for i, id := range ids {
			ids[i] = HaveField("ID", id)
		}
		return And(Not(BeNil()), HaveField("UnreportedBrokers", BeEmpty()), HaveField("Clients", ConsistOf(ids...)))
	}
	rejected := MatchError(kerr.SaslAuthenticationFailed)
	// nextLogin waits until a User's Secret has another password, and the brokers accept it.
	nextLogin := func(ctx context.Context, old userLogin, secret string) (l userLogin) {
		GinkgoHelper()
		Eventually(ctx, func() bool {
			l = loginFrom(ctx, old.c, secret)
			return l.files[hwv1alpha1.UserKeyPassword] != old.files[hwv1alpha1.UserKeyPassword]
		}).Should(BeTrue())
		Eventually(ctx, l.connects).Should(Succeed())
		return l
	}

	BeforeAll(func(ctx SpecContext) {
		rs := highwatertest.NewReplicaSet(c.Namespace, fw.ReplicaSetName, 3)
		rs.Spec = hwv1alpha1.ReplicaSetSpec{Replicas: 3, Quorum: hwv1alpha1.QuorumSpec{Voters: 3, Mode: hwv1alpha1.QuorumCombined}, Storage: rs.Spec.Storage}
		start(ctx, c.Cluster, rs)
	})

	It("fails no write of franz-go and librdkafka, and names the clients that have not moved", limit, func(ctx SpecContext) {
		if _, err := exec.LookPath("kcat"); err != nil {
			fw.NotRun("%v; install kcat", err)
		}
		u, old := c.create(ctx, "billing", hwv1alpha1.UserPassword)
		Eventually(ctx, old.produces).WithArguments("ready").Should(Succeed())
		stored := func() (int64, error) {
			admin := kadm.NewClient(loginFrom(ctx, c.Cluster, u.Name).client(ctx))
			defer admin.Close()
			offsets, err := admin.ListEndOffsets(ctx, fw.Topic)
			return offsets[fw.Topic][0].Offset, err
		}
		first := fw.Must(stored())
		var writers []*steadyWriter
		deploy := func(l userLogin, version string) {
			writers = append(writers, franzWriter(ctx, l, "franz-"+version), kcatWriter(ctx, l, "kcat-"+version))
			Eventually(ctx, plugin).WithArguments("clients --topic " + fw.Topic).Should(fw.ExitWith(0, "franz-"+version, "kcat-"+version))
		}
		deploy(old, "1")

		Expect(plugin(ctx, "rotate billing --dry-run")).To(fw.ExitWith(0, "nothing has changed", "stays valid for 24h"))
		Expect(loginFrom(ctx, c.Cluster, u.Name).files).To(Equal(old.files))
		Expect(plugin(ctx, "rotate billing")).To(fw.ExitWith(0, "has a new password", "stays valid until"))
		deploy(old, "2") // A pod may start before the kubelet has updated its Secret.
		deploy(nextLogin(ctx, old, u.Name), "3")
		Eventually(ctx, oldPassword).WithArguments(u).Should(And(usedBy("franz-1", "kcat-1", "franz-2", "kcat-2"), HaveField("LastLoginAt", Not(BeNil()))))
		Expect(plugin(ctx, "clients --old-password")).To(And(fw.ExitWith(0, "User:billing (old password)", "kcat-1"), Not(ContainSubstring("kcat-3"))))
		Expect(plugin(ctx, "rotate billing --finish")).To(fw.ExitWith(1, `"franz-1" at `))
		Expect(plugin(ctx, "rotate billing")).To(fw.ExitWith(1, "--finish first"))

		for _, w := range writers[:4] {
			w.stop()
		}
		Eventually(ctx, oldPassword).WithArguments(u).Should(usedBy())
		Expect(plugin(ctx, "rotate billing --finish -o json")).To(fw.ExitWith(0, `"state": "Complete"`))
		Eventually(ctx, old.connects).Should(rejected)
		Expect(oldPassword(ctx, u)).To(BeNil())
		var written int64
		for _, w := range writers {
			w.stop()
			written += w.written.Load()
		}
		Expect(stored()).To(Equal(first + written))
	})

	It("ends while the operator is down", limit, func(ctx SpecContext) {
		u, old := c.create(ctx, "forgotten", hwv1alpha1.UserPassword)
		open := old.client(ctx)
		Expect(ping(ctx, open)).To(Succeed())
		Expect(plugin(ctx, fmt.Sprint("rotate forgotten --overlap ", fw.Seconds(10).Round(time.Second)))).To(fw.ExitWith(0))
		signal := func(s syscall.Signal) { fw.Must(localkube.Signal(c.Local.Dir(), fw.Operator, s)) }
		signal(syscall.SIGSTOP)
		DeferCleanup(signal, syscall.SIGCONT)
		current := nextLogin(ctx, old, u.Name)
		Eventually(ctx, ping).WithArguments(open).Within(fw.Seconds(60)).Should(rejected)
		Expect(current.connects(ctx)).To(Succeed())
		signal(syscall.SIGCONT)
		Eventually(ctx, oldPassword).WithArguments(u).Within(fw.Seconds(60)).Should(BeNil())
	})

	DescribeTable("leaves no leaked password valid", func(ctx SpecContext, name, revoke string) {
		u, first := c.create(ctx, name, hwv1alpha1.UserPassword)
		Expect(plugin(ctx, "rotate "+name)).To(fw.ExitWith(0))
		second := nextLogin(ctx, first, name)
		open := []*kgo.Client{first.client(ctx), second.client(ctx)}
		for _, cl := range open {
			Expect(ping(ctx, cl)).To(Succeed())
		}
		Expect(t.Script(ctx, fmt.Sprintf("kubectl %s %s -n %s", revoke, name, c.Namespace))).To(fw.ExitWith(0))
		nextLogin(ctx, second, name)
		for _, cl := range open {
			Eventually(ctx, ping).WithArguments(cl).Should(rejected)
		}
		Eventually(ctx, oldPassword).WithArguments(u).Should(BeNil())
	}, Entry("without an overlap", "leaked", "highwater rotate --overlap 0s"), Entry("after the Secret is deleted", "deleted", "delete secret"))

	It("follows a source Secret, with an overlap for one change", limit, func(ctx SpecContext) {
		source := &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: "vault", Labels: map[string]string{hwv1alpha1.PasswordSourceLabel: "true"}},
			StringData: map[string]string{"password": "first"},
		}
		Expect(c.Client.Create(ctx, source)).To(Succeed())
		u, first := c.create(ctx, "supplied", hwv1alpha1.UserPassword, func(s *hwv1alpha1.UserSpec) {
			s.Authentication.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: "vault"}
		})
		change := func(from userLogin, to string) userLogin {
			source.StringData = map[string]string{"password": to}
			Expect(c.Client.Update(ctx, source)).To(Succeed())
			return nextLogin(ctx, from, u.Name)
		}
		second := change(first, "second")
		Expect(first.connects(ctx)).To(rejected)

		Expect(plugin(ctx, "rotate supplied --overlap 7d")).To(fw.ExitWith(0, "is unchanged", "change Secret vault"))
		change(second, "third")
		Expect(second.connects(ctx)).To(Succeed())
		Eventually(ctx, c.Events).WithArguments(hwv1alpha1.EventCredentialsIssued).Should(ContainElement(And(
			HaveField("Regarding.UID", u.UID), HaveField("Note", ContainSubstring("the old password stays valid until")))))

		By("revoking the password of the next change immediately")
		Expect(plugin(ctx, "rotate supplied --finish --force")).To(fw.ExitWith(0))
		Eventually(ctx, second.connects).Should(rejected)
		third := loginFrom(ctx, c.Cluster, u.Name)
		change(third, "fourth")
		Eventually(ctx, third.connects).Should(rejected)
	})

	It("needs only a tenant's own namespace, and does not reach another", limit, func(ctx SpecContext) {
		shop, bank := newTenant(ctx, c.Cluster, "rotating-shop", "shop."), newTenant(ctx, c.Cluster, "rotating-bank", "bank.")
		grantTo(ctx, c.Cluster, shop, bank)
		u := shop.newUser("shop.app", hwv1alpha1.UserPassword, hwv1alpha1.OperationRead)
		shop.create(ctx, u)
		bank.create(ctx, bank.newUser("bank.app", hwv1alpha1.UserPassword, hwv1alpha1.OperationRead))
		fw.Must(c.Kubectl(ctx, "-n", shop.Namespace, "create", "role", "rotate", "--verb=get,patch", "--resource=hwusers"))
		fw.Must(c.Kubectl(ctx, "-n", shop.Namespace, "create", "rolebinding", "rotate", "--role=rotate", "--user=shopkeeper"))
		old := loginFrom(ctx, shop.Cluster, u.Name)
		open := old.client(ctx, kgo.ClientID("till"))
		Eventually(ctx, ping).WithArguments(open).Should(Succeed())

		Expect(plugin(ctx, "rotate shop.app --as shopkeeper -n "+shop.Namespace)).To(fw.ExitWith(0, "stays valid until"))
		nextLogin(ctx, old, u.Name)
		Expect(ping(ctx, open)).To(Succeed())
		Eventually(ctx, oldPassword).WithArguments(u).Should(usedBy("till"))
		Expect(plugin(ctx, "clients --old-password --user rotating-shop/shop.app")).To(fw.ExitWith(0, "till"))
		Expect(plugin(ctx, "clients --old-password --user rotating-bank/bank.app")).To(fw.ExitWith(0, "No connection"))
		Expect(plugin(ctx, "rotate bank.app --as shopkeeper -n "+bank.Namespace)).To(fw.ExitWith(1, "forbidden"))
	})
})
