package mtls_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/identity"
)

// handshake is the outcome of a connection on both sides.
type handshake struct {
	client               net.Conn
	state                tls.ConnectionState // the server's
	clientErr, serverErr error
}

func connect(t *testing.T, server *tls.Config, secure func(net.Conn) (net.Conn, error)) handshake {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	dialed, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer dialed.Close()
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	var h handshake
	done := make(chan struct{})
	go func() {
		defer close(done)
		secured := tls.Server(accepted, server)
		defer secured.Close()
		h.serverErr = secured.Handshake()
		h.state = secured.ConnectionState()
	}()
	if h.client, h.clientErr = secure(dialed); h.clientErr == nil {
		_, h.clientErr = io.ReadAll(h.client)
	}
	<-done
	return h
}

func with(cfg *tls.Config) func(net.Conn) (net.Conn, error) {
	cfg.ServerName = "localhost"
	return func(conn net.Conn) (net.Conn, error) { return tls.Client(conn, cfg), nil }
}

func as(t *testing.T, store *mtls.Store) func(net.Conn) (net.Conn, error) {
	return func(conn net.Conn) (net.Conn, error) { return store.Secure(t.Context(), conn, "localhost:9093") }
}

func elsewhere(id identity.Identity) identity.Identity {
	id.Scope.Name = "other"
	return id
}

func TestListenersAcceptOnlyTheirOwnRoles(t *testing.T) {
	// Both listeners trust the same CA here, as they can with certificates from cert-manager.
	ca, other := mtlstest.NewCA("cluster"), mtlstest.NewCA("other")
	files := filesOf(ca, node1)
	files[mtls.ListenerClientCAFile("EXTERNAL")] = mtlstest.Bundle(ca)
	files[mtls.ListenerExternalCAFile("EXTERNAL")] = mtlstest.Bundle(ca)
	store := set(t, mtls.NewStore(node1, atStart), files)
	for name, test := range map[string]struct {
		issuer       *mtlstest.CA
		request      mtlstest.Request
		peer, client string
	}{
		"node":                {ca, mtlstest.Request{Identity: mtlstest.Node(2)}, "", "role node"},
		"operator":            {ca, mtlstest.Request{Identity: mtlstest.Operator}, "", "role operator"},
		"viewer":              {ca, mtlstest.Request{Identity: mtlstest.Viewer}, "", "role viewer"},
		"user":                {ca, mtlstest.Request{Identity: mtlstest.User("1")}, "role user", ""},
		"no identity":         {ca, mtlstest.Request{}, "no highwater:// URI", ""},
		"node elsewhere":      {ca, mtlstest.Request{Identity: elsewhere(node1)}, "does not belong", "does not belong"},
		"user elsewhere":      {ca, mtlstest.Request{Identity: elsewhere(mtlstest.User("1"))}, "does not belong", "does not belong"},
		"malformed identity":  {ca, mtlstest.Request{Identity: identity.Identity{Scope: mtlstest.Scope, Role: "admin"}}, "malformed", "malformed"},
		"another CA":          {other, mtlstest.Request{Identity: node1}, "unknown authority", "unknown authority"},
		"expired":             {ca, mtlstest.Request{Identity: node1, NotAfter: start.Add(-time.Second)}, "expired", "expired"},
		"server certificate":  {ca, mtlstest.Request{Identity: node1, Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}, "key usage", "key usage"},
		"intermediates":       {ca.Intermediate("a").Intermediate("b"), mtlstest.Request{Identity: node1}, "", "role node"},
		"cross-signed issuer": {ca.CrossSign(other), mtlstest.Request{Identity: node1}, "", "role node"},
	} {
		t.Run(name, func(t *testing.T) {
			pair := test.issuer.Issue(test.request)
			wantError(t, connect(t, store.PeerConfig(), with(pair.ClientConfig(ca))).serverErr, test.peer)
			wantError(t, connect(t, store.HTTPConfig(), with(pair.ClientConfig(ca))).serverErr, test.peer)
			wantError(t, connect(t, store.ListenerConfig("EXTERNAL", true), with(pair.ClientConfig(ca))).serverErr, test.client)

			chain, err := x509.ParseCertificates(slices.Concat(pair.TLS().Certificate...))
			wantError(t, err, "")
			_, err = store.VerifyPeer(chain)
			wantError(t, err, test.peer)
			_, err = store.VerifyClient("EXTERNAL", chain)
			wantError(t, err, test.client)
		})
	}
}

func TestOnlyAnExternalCAVouchesForACertificateWithoutAnIdentity(t *testing.T) {
	cluster, clients, external := mtlstest.NewCA("cluster"), mtlstest.NewCA("clients"), mtlstest.NewCA("external")
	files := filesOf(cluster, node1)
	files[mtls.ListenerClientCAFile("OWN")] = mtlstest.Bundle(clients)
	files[mtls.ListenerClientCAFile("SHARED")] = mtlstest.Bundle(clients, external)
	files[mtls.ListenerExternalCAFile("SHARED")] = mtlstest.Bundle(external)
	store := set(t, mtls.NewStore(node1, atStart), files)
	verify := func(listener string, issuer *mtlstest.CA) error {
		_, err := store.VerifyClient(listener, []*x509.Certificate{issuer.Issue(mtlstest.Request{}).TLS().Leaf})
		return err
	}
	wantError(t, verify("OWN", clients), "has no clientCA")
	wantError(t, verify("SHARED", clients), "unknown authority")
	wantError(t, verify("SHARED", external), "")
}

func TestProtocolRequirements(t *testing.T) {
	ca, public := mtlstest.NewCA("cluster"), mtlstest.NewCA("public")
	files, own := filesOf(ca, node1), public.Issue(mtlstest.Request{})
	files[mtls.ListenerCertificateFile("CLIENT_9096")], files[mtls.ListenerKeyFile("CLIENT_9096")] = own.CertificatePEM, own.KeyPEM
	store := set(t, mtls.NewStore(node1, atStart), files)
	for name, test := range map[string]struct {
		server, client *tls.Config
		want           string
	}{
		"peer without a certificate": {store.PeerConfig(), &tls.Config{RootCAs: ca.Pool()}, "didn't provide a certificate"},
		"HTTP without a certificate": {store.HTTPConfig(), &tls.Config{RootCAs: ca.Pool()}, ""},
		"peer with TLS 1.2":          {store.PeerConfig(), &tls.Config{MaxVersion: tls.VersionTLS12}, "unsupported versions"},
		"client with TLS 1.2":        {store.ListenerConfig("EXTERNAL", false), &tls.Config{RootCAs: ca.Pool(), MaxVersion: tls.VersionTLS12}, ""},
		"client with TLS 1.1":        {store.ListenerConfig("EXTERNAL", false), &tls.Config{MinVersion: tls.VersionTLS11, MaxVersion: tls.VersionTLS11}, "unsupported versions"},
		"listener's own certificate": {store.ListenerConfig("CLIENT_9096", false), &tls.Config{RootCAs: public.Pool()}, ""},
		"listener without CAs":       {store.ListenerConfig("EXTERNAL", true), own.ClientConfig(ca), "external-clients.crt is missing"},
		"empty store":                {mtls.NewStore(node1, atStart).PeerConfig(), &tls.Config{}, "no certificate is loaded"},
	} {
		t.Run(name, func(t *testing.T) { wantError(t, connect(t, test.server, with(test.client)).serverErr, test.want) })
	}
}

func TestSessionsAreNotResumed(t *testing.T) {
	ca := mtlstest.NewCA("cluster")
	server := ca.Store(node1).ListenerConfig("EXTERNAL", false)
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		client := with(&tls.Config{RootCAs: ca.Pool(), MaxVersion: version, ClientSessionCache: tls.NewLRUClientSessionCache(1)})
		for range 2 {
			if h := connect(t, server, client); h.serverErr != nil || h.state.DidResume {
				t.Errorf("%s: error %v, resumed %t", tls.VersionName(version), h.serverErr, h.state.DidResume)
			}
		}
	}
}

func TestClientAcceptsOnlyTheNodeThatItDialed(t *testing.T) {
	ca, other := mtlstest.NewCA("cluster"), mtlstest.NewCA("other")
	store := set(t, mtls.NewStore(mtlstest.Operator, atStart), filesOf(ca, mtlstest.Operator))
	for name, test := range map[string]struct {
		issuer  *mtlstest.CA
		request mtlstest.Request
		want    string
	}{
		"node":                {ca, mtlstest.Request{Identity: node1}, ""},
		"cross-signed issuer": {ca.CrossSign(other), mtlstest.Request{Identity: node1}, ""},
		"another host":        {ca, mtlstest.Request{Identity: node1, Hosts: []string{"logs-2"}}, "valid for logs-2, not localhost"},
		"another ReplicaSet":  {ca, mtlstest.Request{Identity: elsewhere(node1)}, "does not belong"},
		"viewer":              {ca, mtlstest.Request{Identity: mtlstest.Viewer}, "role viewer"},
		"no identity":         {ca, mtlstest.Request{}, "no highwater:// URI"},
		"another CA":          {other, mtlstest.Request{Identity: node1}, "unknown authority"},
		"expired":             {ca, mtlstest.Request{Identity: node1, NotAfter: start.Add(-time.Second)}, "expired"},
	} {
		t.Run(name, func(t *testing.T) {
			server := &tls.Config{Certificates: []tls.Certificate{test.issuer.Issue(test.request).TLS()}}
			wantError(t, connect(t, server, as(t, store)).clientErr, test.want)
		})
	}
}

func TestCredentialEndsWithItsCertificateOrItsCA(t *testing.T) {
	old, next := mtlstest.NewCA("old"), mtlstest.NewCA("new")
	now := start
	server := set(t, mtls.NewStore(node1, func() time.Time { return now }), filesOf(old, node1))
	credentialOf := func(issuer *mtlstest.CA, notAfter time.Time) *mtls.Credential {
		pair := issuer.Issue(mtlstest.Request{Identity: mtlstest.Node(2), NotAfter: notAfter})
		h := connect(t, server.PeerConfig(), with(pair.ClientConfig(old)))
		credential, err := server.VerifyPeer(h.state.PeerCertificates)
		if err != nil || credential.Identity != mtlstest.Node(2) {
			t.Fatalf("got %+v, %v", credential, errors.Join(err, h.serverErr))
		}
		return credential
	}
	short, long, crossSigned := credentialOf(old, start.Add(time.Hour)), credentialOf(old, time.Time{}), credentialOf(old.CrossSign(next), time.Time{})

	now = start.Add(time.Hour)
	wantError(t, short.Check(), "")
	now = now.Add(time.Second)
	wantError(t, short.Check(), "expired")

	renewed := next.Issue(mtlstest.Request{Identity: node1})
	set(t, server, renewed.Files(old, next))
	wantError(t, long.Check(), "")
	set(t, server, renewed.Files(next))
	wantError(t, long.Check(), "unknown authority")
	wantError(t, crossSigned.Check(), "")
}

func TestConnectionIsStaleAfterRenewalOrTheServersExpiry(t *testing.T) {
	ca, now := mtlstest.NewCA("cluster"), start
	server := set(t, mtls.NewStore(node1, atStart), ca.Issue(mtlstest.Request{Identity: node1, NotAfter: start.Add(time.Hour)}).Files(ca))
	client := set(t, mtls.NewStore(mtlstest.Operator, func() time.Time { return now }), filesOf(ca, mtlstest.Operator))
	for i, change := range []func(){
		func() { set(t, client, filesOf(ca, mtlstest.Operator)) },
		func() { now = start.Add(2 * time.Hour) },
	} {
		conn := connect(t, server.PeerConfig(), as(t, client)).client.(interface{ Stale() bool })
		before := conn.Stale()
		change()
		if before || !conn.Stale() {
			t.Errorf("change %d: stale before %t, after %t", i, before, conn.Stale())
		}
	}
}
