package node

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// secure gives a certificate and a stage to each node that has been added. Call it before startAll.
func (c *testCluster) secure(stage PeerTLS) *nodetest.Certificates {
	certificates := nodetest.NewCertificates(c.t)
	for id, n := range c.nodes {
		addresses := []string{n.config.AdvertisedController, n.config.AdvertisedInternal, n.config.AdvertisedExternal, n.config.HTTPListener}
		for _, l := range n.config.ClientListeners {
			addresses = append(addresses, l.Advertised)
		}
		certificates.Add(id, addresses...)
		security := &n.config.Security
		security.ReplicaSet, security.TLSDir, security.PeerTLS = mtlstest.Scope.String(), certificates.Dir(id), stage
	}
	return certificates
}

// securedCluster prepares nodes with ids from 0 on that vote and hold data.
func securedCluster(t *testing.T, stages ...PeerTLS) (*testCluster, *nodetest.Certificates) {
	c := emptyCluster(t)
	for i := range stages {
		config := c.baseConfig(ident.NodeID(i))
		c.vote(&config)
		c.holdData(&config)
		c.add(config)
	}
	certificates := c.secure("")
	for i, stage := range stages {
		c.nodes[ident.NodeID(i)].config.Security.PeerTLS = stage
	}
	return c, certificates
}

func (c *testCluster) waitCertificates(id ident.NodeID, what string, done func(mtls.Status) bool) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("node %d: %s", id, what), func() error {
		var status mtls.Status
		if code, body := c.probe(id, nodeapi.CertificatesPath); json.Unmarshal([]byte(body), &status) != nil || !done(status) {
			return fmt.Errorf("%d %s", code, body)
		}
		return nil
	})
}

// install replaces a node's files and waits until it uses them.
func (c *testCluster) install(certificates *nodetest.Certificates, id ident.NodeID, pair mtlstest.KeyPair, trusted ...*mtlstest.CA) {
	c.t.Helper()
	certificates.Write(id, pair.Files(trusted...))
	c.waitCertificates(id, "the new files are loaded", func(status mtls.Status) bool {
		return status.Certificate != nil && status.Certificate.Fingerprint == mtls.Fingerprint(pair.TLS().Leaf) &&
			slices.EqualFunc(status.CAs, trusted, func(got mtls.CertificateStatus, ca *mtlstest.CA) bool {
				return got.Fingerprint == mtls.Fingerprint(ca.Certificate)
			})
	})
}

func (c *testCluster) dialPeer(dialer *wire.Dialer, address string) (conn *wire.Conn) {
	c.t.Helper()
	c.eventually("connect to "+address, func() (err error) {
		conn, err = dialer.Dial(c.t.Context(), address)
		return err
	})
	c.t.Cleanup(conn.Close)
	return conn
}

func TestAdjacentTLSStagesReplicateInBothDirections(t *testing.T) {
	t.Parallel()
	for _, stages := range [][]PeerTLS{{PeerTLSOff, PeerTLSAccept}, {PeerTLSAccept, PeerTLSPrefer}, {PeerTLSPrefer, PeerTLSRequire}} {
		t.Run(fmt.Sprint(stages), func(t *testing.T) {
			t.Parallel()
			c, _ := securedCluster(t, stages...)
			c.startAll()
			c.waitReady(0, 1)
			// Each node leads 1 partition, and a write needs both.
			c.createTopic("orders", 2, 2, map[string]*string{"min.insync.replicas": new("2")})
			client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordDeliveryTimeout(wait.Scaled(time.Minute)))
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "orders", Partition: 1}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func TestCARotationFailsNoWriteAndEndsTheOldCAsConnections(t *testing.T) {
	t.Parallel()
	c, certificates := securedCluster(t, PeerTLSRequire, PeerTLSRequire, PeerTLSRequire)
	c.startAll()
	c.waitReady(0, 1, 2)
	c.createTopic("orders", 1, 3, map[string]*string{"min.insync.replicas": new("3")})
	w := c.write("orders")
	w.more(5)
	old, next := certificates.CA, mtlstest.NewCA("next")
	operator := c.dialPeer(certificates.Dialer(mtlstest.Operator), c.nodes[0].config.ControllerListener)
	rotate := func(issuer *mtlstest.CA, trusted ...*mtlstest.CA) {
		pairs := map[ident.NodeID]mtlstest.KeyPair{}
		for id := range c.nodes {
			pairs[id] = issuer.Issue(certificates.Request(id))
			certificates.Write(id, pairs[id].Files(trusted...))
		}
		for id, pair := range pairs {
			c.install(certificates, id, pair, trusted...)
		}
		w.more(5)
	}
	rotate(old, old, next)
	rotate(next, old, next)
	if _, err := operator.Request(t.Context(), kmsg.NewPtrDescribeClusterRequest()); err != nil {
		t.Fatalf("a connection ended while its CA was trusted: %v", err)
	}
	rotate(next, next)
	nodetest.Within(t, "the connection of the old CA is closed", operator.Closed())
	c.createTopic("later", 1, 3, nil)
	w.finish("orders")
}

func TestSecuredNodeAdmitsOnlyItsPeers(t *testing.T) {
	t.Parallel()
	c, certificates := securedCluster(t, PeerTLSRequire)
	cfg, ca := &c.nodes[0].config, certificates.CA
	cfg.ClockOffsetFile = filepath.Join(t.TempDir(), "offset")
	cfg.ClientListeners = []ClientListener{{Name: "EXTERNAL", Address: cfg.ExternalListener, Advertised: cfg.AdvertisedExternal, TLS: true}}
	c.startAll()
	c.waitReady(0)

	elsewhere := mtlstest.Node(1)
	elsewhere.Scope.Name = "other"
	presenting := func(issuer *mtlstest.CA, r mtlstest.Request) *wire.Dialer {
		return &wire.Dialer{TLS: issuer.Issue(r).ClientConfig(ca), Timeout: wait.Scaled(time.Minute)}
	}
	for name, dialer := range map[string]*wire.Dialer{
		"plaintext":          {},
		"no certificate":     {TLS: &tls.Config{RootCAs: ca.Pool()}},
		"no identity":        presenting(ca, mtlstest.Request{}),
		"user":               presenting(ca, mtlstest.Request{Identity: mtlstest.User("1")}),
		"another ReplicaSet": presenting(ca, mtlstest.Request{Identity: elsewhere}),
		"another CA":         presenting(mtlstest.NewCA("other"), mtlstest.Request{Identity: mtlstest.Node(1)}),
		"expired":            presenting(ca, mtlstest.Request{Identity: mtlstest.Node(1), NotAfter: time.Now().Add(-time.Hour)}),
	} {
		for _, address := range []string{cfg.ControllerListener, cfg.InternalListener} {
			if conn, err := dialer.Dial(t.Context(), address); err == nil {
				conn.Close()
				t.Errorf("%s was admitted at %s", name, address)
			}
		}
	}

	// Node 1 cannot shut down node 0.
	node1 := c.dialPeer(presenting(ca, mtlstest.Request{Identity: mtlstest.Node(1), NotAfter: time.Now().Add(24 * time.Hour)}), cfg.ControllerListener)
	for broker, want := range map[int32]*kerr.Error{0: kerr.ClusterAuthorizationFailed, 1: kerr.BrokerIDNotRegistered} {
		resp, err := node1.Request(t.Context(), &kmsg.BrokerHeartbeatRequest{BrokerID: broker, WantShutdown: true})
		if err != nil || resp.(*kmsg.BrokerHeartbeatResponse).ErrorCode != want.Code {
			t.Errorf("heartbeat of broker %d: got %+v, %v; want %v", broker, resp, err, want)
		}
	}
	c.waitMetric(0, `highwater_peer_rejections_total{listener="CONTROLLER",reason="forbidden"}`, atLeast(1))

	if code, body := c.probe(0, "/facts"); code != http.StatusForbidden {
		t.Errorf("/facts in plaintext: %d %s", code, body)
	}
	resp, err := certificates.HTTPClient(mtlstest.Operator).Get("https://" + cfg.HTTPListener + "/facts")
	if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusOK {
		t.Errorf("/facts as the operator: %+v, %v", resp, err)
	}

	// A record that is larger than every buffer on its way.
	value := []byte(strings.Repeat("0123456789", 70_001))
	overTLS := kgo.DialTLSConfig(&tls.Config{RootCAs: ca.Pool()})
	producer := c.client(overTLS, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.UnknownTopicRetries(-1))
	c.eventually("create a topic", func() error {
		if _, err := kadm.NewClient(producer).CreateTopic(t.Context(), 1, 1, nil, "orders"); !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		return nil
	})
	c.produceValue(producer, "orders", string(value))
	ctx, cancel := context.WithTimeout(t.Context(), wait.Scaled(time.Minute))
	defer cancel()
	if records := c.client(overTLS, kgo.ConsumeTopics("orders")).PollFetches(ctx).Records(); len(records) != 1 || !slices.Equal(records[0].Value, value) {
		t.Errorf("consumed %d records over TLS, want the 1 that was produced", len(records))
	}

	if err := os.WriteFile(cfg.ClockOffsetFile, []byte("25h"), 0o600); err != nil {
		t.Fatal(err)
	}
	nodetest.Within(t, "the connection ends when its certificate expires", node1.Closed())
}

func TestNodeRecoversFromMissingExpiredAndInvalidCertificates(t *testing.T) {
	t.Parallel()
	c, certificates := securedCluster(t, PeerTLSRequire)
	ca := certificates.CA
	const expiry = `highwater_certificate_expiry_timestamp_seconds{listener="",use="node"}`
	wantExpiry := func(unix int64) { c.waitMetric(0, expiry, func(value float64) bool { return value == float64(unix) }) }
	expiring := func(unix int64) mtlstest.KeyPair {
		request := certificates.Request(0)
		request.NotAfter = time.Unix(unix, 0)
		return ca.Issue(request)
	}
	if err := os.RemoveAll(certificates.Dir(0)); err != nil {
		t.Fatal(err)
	}
	c.startAll()
	c.waitUnready(0, "no certificate is loaded")
	wantExpiry(0)

	c.install(certificates, 0, expiring(1e9), ca)
	c.waitUnready(0, "certificate has expired")
	wantExpiry(1e9)
	c.waitMetric(0, "highwater_peer_dial_handshake_failures_total", atLeast(1))
	if code, body := c.probe(0, "/livez"); code != http.StatusOK {
		t.Errorf("livez: %d %s", code, body)
	}

	c.install(certificates, 0, expiring(5e9), ca)
	c.waitReady(0)

	var failures float64
	c.eventually("read the reload failures", func() (err error) {
		failures, err = c.metric(0, "highwater_certificate_reload_failures_total")
		return err
	})
	certificates.Write(0, certificates.Files(1))
	c.waitCertificates(0, "another node's certificate is rejected", func(status mtls.Status) bool { return strings.Contains(status.Error, "node/1") })
	c.waitMetric(0, "highwater_certificate_reload_failures_total", atLeast(failures+1))
	wantExpiry(5e9)
	c.createTopic("orders", 1, 1, nil)
}

func TestQuorumIsRecoveredOverTLS(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	c.prepare(1, 1)
	c.secure(PeerTLSRequire)
	c.startAll()
	c.waitReady(1000, 0)
	c.createTopic("orders", 1, 1, nil)
	c.produce(c.client(), "orders", 0, 1)

	c.lose(1000)
	c.startRecovery(1000, 0)
	c.waitUnready(1000, "format permit")
	if code, body := c.probe(1000, "/facts"); code != http.StatusForbidden {
		t.Errorf("/facts in plaintext, before the node runs: %d %s", code, body)
	}
	if err := os.Remove(c.nodes[1000].config.FormatPermitFile); err != nil {
		t.Fatal(err)
	}
	c.waitReady(1000)
	c.consume("orders", 1)
}
