package node

// ClientListener is a port on which a broker serves Kafka clients.
type ClientListener struct {
	// Name is the listener's name in the broker's registration. It must be the same on all brokers.
	Name string
	// Address is the host:port to bind, and Advertised the one that clients are given.
	Address, Advertised string
	// TLS encrypts the connections with a certificate from Security.TLSDir.
	TLS bool
	// ClientCertificates requires a certificate from each client. It requires TLS and excludes Mechanisms.
	ClientCertificates bool
	// Mechanisms lists the SASL mechanisms: SCRAM-SHA-512, SCRAM-SHA-256 and, only with TLS, PLAIN and OAUTHBEARER.
	Mechanisms []string
}
