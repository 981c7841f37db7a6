package security

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("The access matrix", Ordered, ContinueOnFailure, label, Label("matrix"), fw.NeedsLocal, func() {
	m := &matrix{Cluster: fw.NewCluster(fw.Setup{}), tally: map[string]map[verdict]int{}}
	cells := func(keep func(cell) bool) []cell {
		return slices.DeleteFunc(matrixCells(), func(c cell) bool { return !keep(c) })
	}
	var before map[string]any

	BeforeAll(func(ctx SpecContext) {
		m.start(ctx)
		before = m.observe(ctx)
	}, fw.Limit(5*time.Minute))
	AfterAll(func() { AddReportEntry("Access matrix", m.summary()) })

	It("refuses every request that the rules do not allow", fw.Limit(5*time.Minute), func(ctx SpecContext) {
		By("sending the requests")
		m.check(ctx, cells(func(c cell) bool { return c.want != allowed }))
	})

	It("changes nothing for a refused request", func(ctx SpecContext) {
		Expect(m.observe(ctx)).To(BeComparableTo(before))
	})

	It("serves every request that the rules allow", fw.Limit(5*time.Minute), func(ctx SpecContext) {
		// Only the first caller can delete a resource, and that should be one with the least permissions.
		m.check(ctx, cells(func(c cell) bool { return c.want == allowed && c.minimal }), cells(func(c cell) bool { return c.want == allowed && !c.minimal }))
		By("checking that the same requests now changed every aspect of the state")
		for aspect, now := range m.observe(ctx) {
			Expect(now).NotTo(BeComparableTo(before[aspect]), aspect)
		}
	})

	It("serves each HTTP route only to its roles", func(ctx SpecContext) { m.checkRoutes(ctx) })

	It("leaves the cluster healthy, without a restart", func(ctx SpecContext) {
		Eventually(ctx, m.Healthy).Should(Succeed())
		for _, pod := range m.NodePods(ctx) {
			Expect(pod.Status.ContainerStatuses).To(HaveEach(HaveField("RestartCount", BeZero())), pod.Name)
		}
	})

	It("keeps passwords, tokens and keys out of logs, metrics, events and objects", func(ctx SpecContext) { m.expectNoLeak(ctx) })

	It("gives the nodes no Kubernetes credentials and no CA key", func(ctx SpecContext) { m.expectPodsWithoutCredentials(ctx) })
})

// matrix sends the cells of the access matrix to a cluster.
type matrix struct {
	*fw.Cluster
	scene
	// trust verifies the nodes.
	trust       *tls.Config
	credentials map[string]credentials
	// presented holds the secrets that principals present and that no Secret stores.
	presented map[string][]byte
	// tally counts the outcomes by listener.
	tally map[string]map[verdict]int
}

func (m *matrix) start(ctx context.Context) {
	rs := newReplicaSet(m.Cluster)
	rs.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{SuperUsers: []string{"User:" + superUser, "User:CN=" + superUser + certificateSuffix}}
	rs.Spec.Listeners = &[]hwv1alpha1.Listener{
		{Name: saslListener.name, Port: saslPort, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{
			hwv1alpha1.AuthenticationScramSHA512, hwv1alpha1.AuthenticationPlain, hwv1alpha1.AuthenticationServiceAccount,
		}},
		{Name: mutualListener.name, Port: mutualPort, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationCertificate}},
		{Name: openListener.name, Port: openPort, TLS: true},
	}
	addProviderPrincipals := m.addProvider(ctx, rs)
	start(ctx, m.Cluster, rs)
	m.trust = clientTLS(ctx, m.Cluster)
	m.trust.ServerName = specs.BootstrapServiceName(rs)
	By("creating the Users")
	m.credentials = m.createUsers(ctx)
	m.addTenants(ctx)

	m.findController(ctx)
	others := fw.Without([]int32{0, 1, 2}, m.controller)
	m.broker, m.sender = others[0], others[1]
	m.clusterID, m.senderHost = m.ReplicaSet(ctx).Status.ClusterID, specs.Host(rs, m.sender)
	m.addPrincipals(ctx)
	addProviderPrincipals()
	By("creating the topics and groups")
	m.createResources(ctx)
}

func (m *matrix) findController(ctx context.Context) {
	Eventually(ctx, func(g Gomega) {
		quorum := m.ReplicaSet(ctx).Status.Quorum
		g.Expect(quorum).To(HaveField("LeaderID", BeNumerically(">=", 0)))
		m.controller, m.quorumEpoch = quorum.LeaderID, quorum.Epoch
	}).Should(Succeed())
}

// tlsConfig presents a certificate even if the server does not list its CA.
func (m *matrix) tlsConfig(certificate *tls.Certificate) *tls.Config {
	config := m.trust.Clone()
	if certificate != nil {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate, nil }
	}
	return config
}

func (m *matrix) caller(address string, l matrixListener, principal string) *caller {
	creds, ok := m.credentials[principal]
	Expect(ok).To(BeTrue(), "the principal %q has no credentials", principal)
	c := &caller{address: address}
	switch {
	case creds.plaintext:
	case l.class == wire.External:
		c.tls = m.tlsConfig(creds.client)
	default:
		c.tls = m.tlsConfig(creds.peer)
	}
	if l == saslListener {
		c.login = creds.login
	}
	return c
}

// transient reports whether an outcome comes from an election, and so indicates nothing about access.
func (v verdict) transient() bool {
	return slices.ContainsFunc([]*kerr.Error{
		kerr.NotController, kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.RequestTimedOut, kerr.CoordinatorLoadInProgress,
	}, func(err *kerr.Error) bool { return string(v) == err.Message })
}

// check sends the batches in order, and fails with a list of the unexpected outcomes.
func (m *matrix) check(ctx context.Context, batches ...[]cell) {
	GinkgoHelper()
	wrong := mismatches{}
	for _, pending := range batches {
		for deadline := time.Now().Add(fw.Seconds(20)); len(pending) > 0; {
			m.findController(ctx)
			var again []cell
			for i, got := range m.send(ctx, pending) {
				if c := pending[i]; got.transient() && time.Now().Before(deadline) {
					again = append(again, c)
				} else {
					m.count(c.listener.name, got)
					wrong.add(c.request()+" on "+c.listener.name, c.principal, got, c.want)
				}
			}
			if pending = again; len(again) > 0 {
				fw.Delay(ctx, time.Second)
			}
		}
	}
	wrong.expectNone()
}

// send returns the outcomes of cells. Each principal uses one connection to each listener at a time.
func (m *matrix) send(ctx context.Context, cells []cell) []verdict {
	type column struct {
		listener  matrixListener
		principal string
	}
	columns := map[column][]int{}
	for i, c := range cells {
		key := column{c.listener, c.principal}
		columns[key] = append(columns[key], i)
	}
	addresses := map[matrixListener]string{}
	for _, l := range matrixListeners {
		node := m.broker
		if l == controllerListener {
			node = m.controller
		}
		addresses[l] = fw.Must(m.Local.Address(ctx, node, l.port))
	}
	outcomes := make([]verdict, len(cells))
	var group errgroup.Group
	group.SetLimit(8)
	for key, indexes := range columns {
		caller, probes := m.caller(addresses[key.listener], key.listener, key.principal), m.probes(key.principal+key.listener.name)
		group.Go(func() error {
			defer caller.close()
			for _, i := range indexes {
				p := probes[cells[i].probe]
				if p.request == nil {
					p.request = cells[i].key.Request()
				}
				p.request.SetVersion(cells[i].version)
				outcomes[i] = caller.try(ctx, p)
			}
			return ctx.Err()
		})
	}
	Expect(group.Wait()).To(Succeed())
	return outcomes
}

func (m *matrix) count(listener string, got verdict) {
	if m.tally[listener] == nil {
		m.tally[listener] = map[verdict]int{}
	}
	m.tally[listener][got]++
}

func (m *matrix) summary() string {
	var text strings.Builder
	const row = "\n%-10v %7v %7v %7v %7v"
	fmt.Fprintf(&text, row, "listener", "cells", allowed, denied, closed)
	line := func(name string, counts map[verdict]int) {
		cells := 0
		for _, n := range counts {
			cells += n
		}
		fmt.Fprintf(&text, row, name, cells, counts[allowed], counts[denied], counts[closed])
	}
	total := map[verdict]int{}
	for _, listener := range slices.Sorted(maps.Keys(m.tally)) {
		line(listener, m.tally[listener])
		for v, n := range m.tally[listener] {
			total[v] += n
		}
	}
	line("total", total)
	return text.String()
}

// mismatches lists the principals for each unexpected outcome.
type mismatches map[string][]string

func (m mismatches) add(request, principal string, got, want verdict) {
	if got != want {
		outcome := fmt.Sprintf("%s: got %s, want %s", request, got, want)
		m[outcome] = append(m[outcome], principal)
	}
}

func (m mismatches) expectNone() {
	GinkgoHelper()
	var lines []string
	for outcome, principals := range m {
		lines = append(lines, outcome+" for "+strings.Join(principals, "; "))
	}
	if slices.Sort(lines); len(lines) > 0 {
		Fail(strings.Join(lines, "\n"))
	}
}
