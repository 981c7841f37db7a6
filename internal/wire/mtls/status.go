package mtls

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"strings"
	"time"
)

// Status describes the content of a Store, for nodeapi.CertificatesPath. It holds nothing secret.
type Status struct {
	// Certificate is the holder's certificate. It is absent until valid files have been loaded.
	Certificate *CertificateStatus `json:"certificate,omitempty"`
	// CAs lists the certificates in CAFile.
	CAs []CertificateStatus `json:"cas,omitempty"`
	// Listeners is keyed by the Kafka names of the client listeners that have files of their own.
	Listeners map[string]ListenerStatus `json:"listeners,omitempty"`
	// Error is the reason why the latest files were rejected. The other fields then describe the previous files.
	Error string `json:"error,omitempty"`
}

// ListenerStatus describes the files of a client listener.
type ListenerStatus struct {
	// Certificate is absent if the listener uses the node's certificate.
	Certificate *CertificateStatus  `json:"certificate,omitempty"`
	ClientCAs   []CertificateStatus `json:"clientCAs,omitempty"`
}

// CertificateStatus identifies a certificate.
type CertificateStatus struct {
	// Fingerprint is the result of the function Fingerprint.
	Fingerprint string    `json:"fingerprint"`
	NotAfter    time.Time `json:"notAfter"`
}

// Fingerprint returns the SHA-256 hash of a certificate's DER encoding, in lower-case hexadecimal digits.
func Fingerprint(certificate *x509.Certificate) string {
	sum := sha256.Sum256(certificate.Raw)
	return hex.EncodeToString(sum[:])
}

// Status describes the certificates that new connections use.
func (s *Store) Status() Status {
	s.mu.Lock()
	m, rejected := s.current.Load(), s.rejected
	s.mu.Unlock()
	var status Status
	if rejected != nil {
		status.Error = rejected.Error()
	}
	if m == nil {
		return status
	}
	status.Certificate, status.CAs = new(statusOf(m.certificate.Leaf)), m.cas.status()
	status.Listeners = map[string]ListenerStatus{}
	for file, certificate := range m.listenerCertificates {
		name := strings.ToUpper(strings.TrimSuffix(file, certificateSuffix))
		status.Listeners[name] = ListenerStatus{Certificate: new(statusOf(certificate.Leaf))}
	}
	for file, cas := range m.clientCAs {
		name := strings.ToUpper(strings.TrimSuffix(file, clientCASuffix))
		status.Listeners[name] = ListenerStatus{Certificate: status.Listeners[name].Certificate, ClientCAs: cas.status()}
	}
	return status
}

func (b *bundle) status() []CertificateStatus {
	all := make([]CertificateStatus, len(b.certificates))
	for i, certificate := range b.certificates {
		all[i] = statusOf(certificate)
	}
	return all
}

func statusOf(certificate *x509.Certificate) CertificateStatus {
	return CertificateStatus{Fingerprint: Fingerprint(certificate), NotAfter: certificate.NotAfter}
}
