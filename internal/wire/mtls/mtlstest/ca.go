package mtlstest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
)

// Scope is the ReplicaSet of Node, Operator, Viewer and User.
var Scope = identity.Scope{Namespace: "shop", Name: "logs"}

// The identities of the operator and the viewer in Scope.
var (
	Operator = identity.Identity{Scope: Scope, Role: identity.Operator}
	Viewer   = identity.Identity{Scope: Scope, Role: identity.Viewer}
)

// Node returns the identity of a node in Scope.
func Node(id ident.NodeID) identity.Identity {
	return identity.Identity{Scope: Scope, Role: identity.Node, NodeID: id}
}

// User returns the identity of a User in Scope.
func User(credential string) identity.Identity {
	return identity.Identity{Scope: Scope, Role: identity.User, Credential: credential}
}

// The default validity is wide enough for any clock that a test uses.
var (
	notBefore = time.Date(1970, 1, 1, 0, 0, 0, 0, time.UTC)
	notAfter  = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
)

// CA is a certificate authority. Its methods panic on errors, which only invalid arguments cause.
type CA struct {
	Certificate *x509.Certificate
	key         *ecdsa.PrivateKey
	// intermediates follows each certificate that the CA issues.
	intermediates []byte
}

// NewCA returns a self-signed CA.
func NewCA(name string) *CA {
	ca := &CA{Certificate: caTemplate(name), key: newKey()}
	ca.Certificate = ca.sign(ca.Certificate, ca.key)
	return ca
}

// Intermediate returns a CA that ca has signed.
func (ca *CA) Intermediate(name string) *CA {
	return ca.CrossSign(&CA{Certificate: caTemplate(name), key: newKey()})
}

// CrossSign returns a CA with the name and key of other, whose certificates verify against both ca and other.
func (ca *CA) CrossSign(other *CA) *CA {
	certificate := ca.sign(caTemplate(other.Certificate.Subject.CommonName), other.key)
	return &CA{Certificate: certificate, key: other.key, intermediates: slices.Concat(encode(certificate), ca.intermediates)}
}

// Bundle returns the PEM certificates of cas.
func Bundle(cas ...*CA) []byte {
	var bundle []byte
	for _, ca := range cas {
		bundle = append(bundle, encode(ca.Certificate)...)
	}
	return bundle
}

// Pool returns a pool that holds only the CA.
func (ca *CA) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(ca.Certificate)
	return pool
}

// Request describes a certificate. All fields are optional.
type Request struct {
	Identity identity.Identity
	Subject  pkix.Name
	// Hosts lists DNS names and IP addresses. It defaults to localhost and 127.0.0.1.
	Hosts []string
	// NotBefore and NotAfter default to the years 1970 and 2200.
	NotBefore, NotAfter time.Time
	// Usages defaults to client and server authentication.
	Usages []x509.ExtKeyUsage
}

// KeyPair is a certificate, followed by its intermediates, and its key.
type KeyPair struct {
	CertificatePEM, KeyPEM []byte
}

// Issue returns a certificate with a new key.
func (ca *CA) Issue(r Request) KeyPair {
	template := &x509.Certificate{
		Subject: r.Subject, NotBefore: notBefore, NotAfter: notAfter, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: r.Usages,
	}
	if r.Identity != (identity.Identity{}) {
		template.URIs = []*url.URL{r.Identity.URI()}
	}
	if !r.NotBefore.IsZero() {
		template.NotBefore = r.NotBefore
	}
	if !r.NotAfter.IsZero() {
		template.NotAfter = r.NotAfter
	}
	if r.Usages == nil {
		template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth}
	}
	if r.Hosts == nil {
		r.Hosts = []string{"localhost", "127.0.0.1"}
	}
	for _, host := range r.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	key := newKey()
	return KeyPair{
		CertificatePEM: slices.Concat(encode(ca.sign(template, key)), ca.intermediates),
		KeyPEM:         pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))}),
	}
}

// Store returns a Store with a new certificate for holder that trusts only ca.
func (ca *CA) Store(holder identity.Identity) *mtls.Store {
	store := mtls.NewStore(holder, time.Now)
	must(store.Set(ca.Issue(Request{Identity: holder}).Files(ca)))
	return store
}

// Files returns the content of a Secret with the key pair and the trusted CAs.
func (p KeyPair) Files(trusted ...*CA) map[string][]byte {
	return map[string][]byte{mtls.CertificateFile: p.CertificatePEM, mtls.KeyFile: p.KeyPEM, mtls.CAFile: Bundle(trusted...)}
}

// TLS returns the key pair for crypto/tls.
func (p KeyPair) TLS() tls.Certificate { return must(tls.X509KeyPair(p.CertificatePEM, p.KeyPEM)) }

// ClientConfig trusts serverCA and presents the key pair, whichever CAs the server lists.
func (p KeyPair) ClientConfig(serverCA *CA) *tls.Config {
	return &tls.Config{
		RootCAs:              serverCA.Pool(),
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return new(p.TLS()), nil },
	}
}

func caTemplate(name string) *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: notBefore, NotAfter: notAfter,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
}

func (ca *CA) sign(template *x509.Certificate, subject *ecdsa.PrivateKey) *x509.Certificate {
	return must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, template, ca.Certificate, subject.Public(), ca.key))))
}

func newKey() *ecdsa.PrivateKey { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

func encode(certificate *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw})
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
