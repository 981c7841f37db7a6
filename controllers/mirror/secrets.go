package mirror

import (
	"crypto/x509"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/internal/secretdata"
)

// The functions in this file read the data of a source's Secrets. Their errors start with a key.

// caIn names no key without a certificate, because a Mirror can reference any Secret as its CA.
func caIn(data map[string][]byte, key string) ([]byte, error) {
	usable := func(key string) bool { return x509.NewCertPool().AppendCertsFromPEM(secretdata.Trim(data[key])) }
	if usable(key) {
		return secretdata.Trim(data[key]), nil
	}
	keys := slices.Sorted(maps.Keys(data))
	if i := slices.IndexFunc(keys, usable); i >= 0 && len(data[key]) == 0 {
		return nil, fmt.Errorf("%s is missing; to use the certificate in %s, set tls.ca.key", key, keys[i])
	}
	if cause := secretdata.ExplainPEM(data[key]); cause != nil {
		return nil, fmt.Errorf("%s %w", key, cause)
	}
	return nil, fmt.Errorf("%s is missing or has no PEM certificate", key)
}

// clientCertificateIn also reads the Secret of a Strimzi KafkaUser.
func clientCertificateIn(data map[string][]byte) (certificate, key []byte, err error) {
	certificateFile, keyFile := corev1.TLSCertKey, corev1.TLSPrivateKeyKey
	if len(data[certificateFile]) == 0 && len(data["user.crt"]) > 0 {
		certificateFile, keyFile = "user.crt", "user.key"
	}
	_, err = pki.LoadCertificate(data, certificateFile, keyFile)
	return secretdata.Trim(data[certificateFile]), secretdata.Trim(data[keyFile]), err
}

func passwordIn(data map[string][]byte, key string) (string, error) {
	if err := secretdata.Check(data, key); err != nil {
		return "", fmt.Errorf("%s %w", key, err)
	}
	return string(secretdata.Trim(data[key])), nil
}
