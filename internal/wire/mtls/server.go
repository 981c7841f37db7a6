package mtls

import "crypto/tls"

// PeerConfig returns the server configuration of the CONTROLLER and INTERNAL listeners. It requires TLS 1.3 and a
// certificate that VerifyPeer accepts.
func (s *Store) PeerConfig() *tls.Config { return s.peerConfig(tls.RequireAndVerifyClientCert) }

// HTTPConfig is PeerConfig for a port that also has public routes: a client may present no certificate.
func (s *Store) HTTPConfig() *tls.Config { return s.peerConfig(tls.VerifyClientCertIfGiven) }

func (s *Store) peerConfig(auth tls.ClientAuthType) *tls.Config {
	return s.serverConfig(func(m *material, cfg *tls.Config) error {
		cfg.MinVersion = tls.VersionTLS13
		cfg.ClientAuth, cfg.ClientCAs, cfg.VerifyConnection = auth, m.cas.pool, requireIdentity(s.peerIdentity)
		return nil
	})
}

// ListenerConfig returns the server configuration of a client listener, given by its Kafka name. It requires TLS 1.2
// or later and, with clientCertificates, a certificate from the listener's CAs, which the caller must pass to VerifyClient.
func (s *Store) ListenerConfig(listener string, clientCertificates bool) *tls.Config {
	return s.serverConfig(func(m *material, cfg *tls.Config) error {
		if own := m.listenerCertificates[ListenerCertificateFile(listener)]; own != nil {
			cfg.Certificates = []tls.Certificate{*own}
		}
		if !clientCertificates {
			return nil
		}
		cas, err := m.listenerCAs(listener)
		if err != nil {
			return err
		}
		cfg.ClientAuth, cfg.ClientCAs, cfg.VerifyConnection = tls.RequireAndVerifyClientCert, cas.pool, requireIdentity(s.clientIdentity)
		return nil
	})
}

// aeadSuites are the TLS 1.2 cipher suites with forward secrecy and authenticated encryption, as in TLS 1.3.
var aeadSuites = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// serverConfig configures each handshake from the Store's content at that time.
func (s *Store) serverConfig(adjust func(*material, *tls.Config) error) *tls.Config {
	return &tls.Config{
		SessionTicketsDisabled: true,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			m, err := s.material()
			if err != nil {
				return nil, err
			}
			cfg := &tls.Config{
				Certificates: []tls.Certificate{*m.certificate}, MinVersion: tls.VersionTLS12, CipherSuites: aeadSuites,
				SessionTicketsDisabled: true, Time: s.now,
			}
			return cfg, adjust(m, cfg)
		},
	}
}

// requireIdentity checks the identity in a certificate that crypto/tls has verified. Whether a certificate may be
// absent is up to tls.Config.ClientAuth.
func requireIdentity(identify identifier) func(tls.ConnectionState) error {
	return func(state tls.ConnectionState) error {
		if len(state.PeerCertificates) == 0 {
			return nil
		}
		_, err := identify(state.PeerCertificates[0])
		return err
	}
}
