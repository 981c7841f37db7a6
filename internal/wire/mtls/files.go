package mtls

import "strings"

// The PEM files in a node's --tls-dir. The Secrets of the operator and the viewer have the first 3.
const (
	// CertificateFile is the holder's certificate, followed by any intermediates. It is used among the nodes, and on
	// each client listener that has no certificate of its own.
	CertificateFile = "tls.crt"
	// KeyFile is the key of CertificateFile.
	KeyFile = "tls.key"
	// CAFile holds the CAs of the nodes, the operator and the viewer.
	CAFile = "ca.crt"
)

const (
	certificateSuffix = ".crt"
	keySuffix         = ".key"
	clientCASuffix    = "-clients.crt"
	externalCASuffix  = "-client-ca.crt"
)

// ListenerCertificateFile is the optional certificate chain of a client listener, given by its Kafka name.
func ListenerCertificateFile(listener string) string {
	return strings.ToLower(listener) + certificateSuffix
}

// ListenerKeyFile is the key of ListenerCertificateFile.
func ListenerKeyFile(listener string) string { return strings.ToLower(listener) + keySuffix }

// ListenerClientCAFile holds the CAs whose client certificates a listener accepts.
func ListenerClientCAFile(listener string) string { return strings.ToLower(listener) + clientCASuffix }

// ListenerExternalCAFile optionally holds those CAs of ListenerClientCAFile whose certificates need no identity.
func ListenerExternalCAFile(listener string) string {
	return strings.ToLower(listener) + externalCASuffix
}
