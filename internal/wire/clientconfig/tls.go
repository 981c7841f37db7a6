package clientconfig

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

func (s settings) tls() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	truststore, property, err := s.read("ssl.truststore.certificates", "ssl.ca.pem", "ssl.truststore.location", "ssl.ca.location")
	if err == nil && property != "" {
		config.RootCAs, err = decodeTruststore(truststore, s["ssl.truststore.password"])
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", property, err)
	}
	if config.Certificates, err = s.clientCertificates(); err != nil {
		return nil, err
	}
	if algorithm, set := s["ssl.endpoint.identification.algorithm"]; set && (algorithm == "" || strings.EqualFold(algorithm, "none")) {
		// crypto/tls cannot skip only the host name, so the chain is verified here.
		config.InsecureSkipVerify = true
		config.VerifyConnection = func(state tls.ConnectionState) error {
			options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
			for _, certificate := range state.PeerCertificates[1:] {
				options.Intermediates.AddCert(certificate)
			}
			if _, err := state.PeerCertificates[0].Verify(options); err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
			}
			return nil
		}
	}
	return config, nil
}

func (s settings) clientCertificates() ([]tls.Certificate, error) {
	chain, chainProperty, err := s.read("ssl.keystore.certificate.chain", "ssl.certificate.pem", "ssl.certificate.location")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", chainProperty, err)
	}
	store, property, err := s.read("ssl.keystore.key", "ssl.key.pem", "ssl.key.location", "ssl.keystore.location")
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", property, err)
	case property == "" && chainProperty != "":
		return nil, fmt.Errorf("%s is set without a private key", chainProperty)
	case property == "":
		return nil, nil
	case bytes.Contains(store, pemMarker):
		store = slices.Concat(chain, []byte("\n"), store)
	}
	password := s["ssl.keystore.password"]
	certificate, err := decodeKeystore(store, password, cmp.Or(s["ssl.key.password"], password))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", property, err)
	}
	return []tls.Certificate{certificate}, nil
}

var pemBoundary = regexp.MustCompile(`\s*(-----(?:BEGIN|END) [A-Z0-9 ]+-----)\s*`)

// read returns the content and the name of the first of the properties that is set. A property holds either a path or
// PEM text.
func (s settings) read(properties ...string) (content []byte, property string, err error) {
	for _, property := range properties {
		switch value := s[property]; {
		case value == "":
		case !strings.HasSuffix(property, ".location"):
			// Continuation lines join the PEM text into one line.
			return []byte(pemBoundary.ReplaceAllString(value, "\n$1\n")), property, nil
		case strings.Contains(value, string(pemMarker)):
			return nil, property, errors.New("expected a path, found PEM text")
		default:
			content, err = readFile(value)
			return content, property, err
		}
	}
	return nil, "", nil
}
