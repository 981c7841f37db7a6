package node

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/highwater-io/highwater/internal/testkit/testaddr"
	"github.com/highwater-io/highwater/internal/testkit/tokentest"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// authenticatingNode is a combined node with the listeners EXTERNAL (open), SASL and CERTIFICATE.
type authenticatingNode struct {
	*testCluster
	config           Config
	cluster, clients *mtlstest.CA
}

func newAuthenticatingNode(t *testing.T) *authenticatingNode {
	n := &authenticatingNode{testCluster: emptyCluster(t), cluster: mtlstest.NewCA("cluster"), clients: mtlstest.NewCA("clients")}
	cfg := n.baseConfig(0)
	n.vote(&cfg)
	n.holdData(&cfg)
	cfg.Security = Security{
		ReplicaSet: mtlstest.Scope.String(), TLSDir: filepath.Join(n.dir, "tls"), ServiceAccountKeysFile: filepath.Join(n.dir, "keys.json"),
	}
	withSASL, withCertificate := testaddr.Free(t), testaddr.Free(t)
	cfg.ClientListeners = []ClientListener{
		{Name: "EXTERNAL", Address: cfg.ExternalListener, Advertised: cfg.ExternalListener},
		{Name: "SASL", Address: withSASL, Advertised: withSASL, TLS: true, Mechanisms: saslMechanisms},
		{Name: "CERTIFICATE", Address: withCertificate, Advertised: withCertificate, TLS: true, ClientCertificates: true},
	}
	files := n.cluster.Issue(mtlstest.Request{Identity: mtlstest.Node(0)}).Files(n.cluster)
	files[mtls.ListenerClientCAFile("CERTIFICATE")] = mtlstest.Bundle(n.clients)
	files[mtls.ListenerExternalCAFile("CERTIFICATE")] = mtlstest.Bundle(n.clients)
	if err := mtlstest.WriteVolume(cfg.Security.TLSDir, files); err != nil {
		t.Fatal(err)
	}
	n.config = cfg
	n.add(cfg)
	n.startAll()
	n.waitReady(0)
	return n
}

// administer retries a change until it is acknowledged.
func (n *authenticatingNode) administer(change func(context.Context, *kadm.Client) error) {
	n.t.Helper()
	peer := kadm.NewClient(n.client(kgo.SeedBrokers(n.config.InternalListener)))
	n.eventually("an admin request", func() error { return change(n.t.Context(), peer) })
}

func (n *authenticatingNode) setPassword(mechanism kadm.ScramMechanism, user, password string) {
	n.administer(func(ctx context.Context, admin *kadm.Client) error {
		upsert := kadm.UpsertSCRAM{User: user, Mechanism: mechanism, Iterations: 4096, Password: password}
		results, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{upsert})
		return errors.Join(err, results.Error())
	})
}

func (n *authenticatingNode) setGrant(grant access.LoginGrant, exists bool) {
	acl := grant.ACL()
	var req kmsg.Request = &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceType(acl.ResourceType), ResourceName: acl.ResourceName, ResourcePatternType: kmsg.ACLResourcePatternType(acl.PatternType),
		Principal: acl.Principal, Host: acl.Host, Operation: kmsg.ACLOperation(acl.Operation), PermissionType: kmsg.ACLPermissionType(acl.PermissionType),
	}}}
	if !exists {
		req = &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
			ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Principal: &acl.Principal,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}}}
	}
	n.eventually("a change of ACLs", func() error {
		conn, err := new(wire.Dialer).Dial(n.t.Context(), n.config.InternalListener)
		if err != nil {
			return err
		}
		defer conn.Close()
		resp, err := conn.Request(n.t.Context(), req)
		switch resp := resp.(type) {
		case *kmsg.CreateACLsResponse:
			return kerr.ErrorForCode(resp.Results[0].ErrorCode)
		case *kmsg.DeleteACLsResponse:
			return kerr.ErrorForCode(resp.Results[0].ErrorCode)
		}
		return err
	})
}

func (n *authenticatingNode) withSASL(mechanism sasl.Mechanism) []kgo.Opt {
	config := &tls.Config{RootCAs: n.cluster.Pool(), ServerName: "localhost"}
	return []kgo.Opt{kgo.SeedBrokers(n.config.ClientListeners[1].Address), kgo.DialTLSConfig(config), kgo.SASL(mechanism)}
}

func (n *authenticatingNode) withCertificate(pair mtlstest.KeyPair) []kgo.Opt {
	config := pair.ClientConfig(n.cluster)
	config.ServerName = "localhost"
	return []kgo.Opt{kgo.SeedBrokers(n.config.ClientListeners[2].Address), kgo.DialTLSConfig(config)}
}

// login opens a new connection and sends a request over it.
func (n *authenticatingNode) login(options []kgo.Opt) error {
	client, err := kgo.NewClient(options...)
	if err != nil {
		n.t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(n.t.Context(), wait.Scaled(30*time.Second))
	defer cancel()
	return client.Ping(ctx)
}

// counter returns the value of a series, or 0 if it is absent.
func (n *authenticatingNode) counter(series string) int {
	resp, err := http.Get("http://" + n.config.HTTPListener + "/metrics")
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	page, _ := io.ReadAll(resp.Body)
	match := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(series) + ` (\d+)$`).FindSubmatch(page)
	if match == nil {
		return 0
	}
	value, _ := strconv.Atoi(string(match[1]))
	return value
}

func (n *authenticatingNode) awaitAbove(series string, before int) {
	n.t.Helper()
	n.eventually(series, func() error {
		if n.counter(series) <= before {
			return fmt.Errorf("still %d", before)
		}
		return nil
	})
}

func TestClientsAuthenticateAndLoseTheirConnectionsWithTheirCredentials(t *testing.T) {
	t.Parallel()
	n := newAuthenticatingNode(t)
	n.createTopic("orders", 1, 1, nil)
	n.produce(n.client(), "orders", 0, 1)

	const account = "system:serviceaccount:shop:orders"
	issuer := tokentest.NewIssuer("key")
	token := issuer.Sign(tokentest.Claims(account, mtlstest.Scope.Audience(), time.Now()))
	if err := os.WriteFile(n.config.Security.ServiceAccountKeysFile, tokentest.KeyFile(issuer), 0o600); err != nil { // missing at startup
		t.Fatal(err)
	}
	certificate := n.clients.Issue(mtlstest.Request{Identity: mtlstest.User("id-1"), Subject: pkix.Name{CommonName: "orders"}})
	password := func(mechanism kadm.ScramMechanism, user string) func(bool) {
		return func(valid bool) { n.setPassword(mechanism, user, fmt.Sprint("is ", valid)) }
	}
	grant := func(principal string) func(bool) {
		return func(valid bool) { n.setGrant(access.LoginGrant{Principal: principal, Credential: "id-1"}, valid) }
	}
	bystander := n.withCertificate(n.clients.Issue(mtlstest.Request{Subject: pkix.Name{CommonName: "needs no grant"}}))

	for _, method := range []struct {
		listener, mechanism string
		options             []kgo.Opt
		setValid            func(bool)
	}{
		{"SASL", "SCRAM-SHA-512", n.withSASL(scram.Auth{User: "a=b,c", Pass: "is true"}.AsSha512Mechanism()), password(kadm.ScramSha512, "a=b,c")},
		{"SASL", "SCRAM-SHA-256", n.withSASL(scram.Auth{User: "bob", Pass: "is true"}.AsSha256Mechanism()), password(kadm.ScramSha256, "bob")},
		{"SASL", "PLAIN", n.withSASL(plain.Auth{User: "carol", Pass: "is true"}.AsMechanism()), password(kadm.ScramSha512, "carol")},
		{"SASL", "OAUTHBEARER", n.withSASL(oauth.Auth{Token: token}.AsMechanism()), grant("User:" + account)},
		{"CERTIFICATE", "none", n.withCertificate(certificate), grant("User:CN=orders")},
	} {
		t.Logf("%s on %s", method.mechanism, method.listener)
		results := fmt.Sprintf(`highwater_authentications_total{listener=%q,mechanism=%q,result=`, method.listener, method.mechanism)
		revoked := fmt.Sprintf(`highwater_connections_closed_total{listener=%q,reason="revoked"}`, method.listener)
		if n.login(method.options) == nil {
			t.Fatal("a client was served before its credential existed")
		}
		n.awaitAbove(results+`"failure"}`, 0)

		method.setValid(true)
		n.eventually("a login", func() error { return n.login(method.options) })
		n.awaitAbove(results+`"success"}`, 0)
		consumer := n.client(append(method.options, kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(time.Hour), kgo.ConnIdleTimeout(15*time.Minute))...)
		n.eventually("a record", func() error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if fetches := consumer.PollFetches(ctx); fetches.NumRecords() == 0 {
				return errors.Join(errors.New("none yet"), fetches.Err())
			}
			return nil
		})

		before := n.counter(revoked)
		method.setValid(false)
		n.awaitAbove(revoked, before)
		if n.login(method.options) == nil {
			t.Fatal("a client was served after its credential was revoked")
		}
		consumer.Close()
	}
	n.eventually("a login without a grant", func() error { return n.login(bystander) })
}
