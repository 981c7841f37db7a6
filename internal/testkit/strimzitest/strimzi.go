// Package strimzitest provides what a Strimzi installation leaves in the API server, for tests of a migration. It runs
// neither Strimzi nor Kafka.
package strimzitest

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	_ "embed"
	"encoding/pem"
	"fmt"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// Definition has the cluster my-cluster, with SCRAM on port 9093 and client certificates on 9094. Its user shop has a
// password and may use the topic orders, and billing has a certificate and may read it.
//
//go:embed cluster.yaml
var Definition string

// CRDs returns the CRDs of the kinds in Definition, without their schemas.
func CRDs() string {
	var crds strings.Builder
	for _, kind := range []string{"Kafka", "KafkaNodePool", "KafkaTopic", "KafkaUser"} {
		fmt.Fprintf(&crds, `---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]ss.kafka.strimzi.io}
spec:
  group: kafka.strimzi.io
  scope: Namespaced
  names: {kind: %[2]s, plural: %[1]ss}
  versions: [{name: v1beta2, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`, strings.ToLower(kind), kind)
	}
	return crds.String()
}

// Installation has the credentials that Strimzi generates for Definition.
type Installation struct {
	ClusterCA, ClientsCA, Billing KeyPair
	Password                      string
}

// KeyPair is an RSA key and its certificate, as PEM.
type KeyPair struct {
	Certificate, Key string

	parsed *x509.Certificate
	signer *rsa.PrivateKey
}

// New generates an installation.
func New() (i Installation, err error) {
	ca := func(name string) *x509.Certificate {
		return &x509.Certificate{
			Subject: pkix.Name{Organization: []string{"io.strimzi"}, CommonName: name + " v0"},
			IsCA:    true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		}
	}
	i.Password = rand.Text()
	if i.ClusterCA, err = issue(ca("cluster-ca"), nil); err != nil {
		return i, err
	}
	if i.ClientsCA, err = issue(ca("clients-ca"), nil); err != nil {
		return i, err
	}
	i.Billing, err = issue(&x509.Certificate{Subject: pkix.Name{CommonName: "billing"}}, &i.ClientsCA)
	return i, err
}

// issue signs a certificate with its own key if ca is nil.
func issue(template *x509.Certificate, ca *KeyPair) (pair KeyPair, err error) {
	if pair.signer, err = rsa.GenerateKey(rand.Reader, 2048); err != nil {
		return pair, err
	}
	if ca == nil {
		ca = &KeyPair{parsed: template, signer: pair.signer}
	}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().AddDate(1, 0, 0)
	certificate, err := x509.CreateCertificate(rand.Reader, template, ca.parsed, pair.signer.Public(), ca.signer)
	if err != nil {
		return pair, err
	}
	key, err := x509.MarshalPKCS8PrivateKey(pair.signer)
	if err != nil {
		return pair, err
	}
	pair.Certificate = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}))
	pair.Key = string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	pair.parsed, err = x509.ParseCertificate(certificate)
	return pair, err
}

// Children returns the Secrets and the bootstrap Service. The password's Secret has the label that the guide has Strimzi add.
func (i Installation) Children() string {
	secret := func(name, labels, key, value string) string {
		return fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, metadata: {name: %s, labels: {%s}}, stringData: {%s: %q}}\n", name, labels, key, value)
	}
	return secret("my-cluster-cluster-ca-cert", "", "ca.crt", i.ClusterCA.Certificate) + secret("my-cluster-cluster-ca", "", "ca.key", i.ClusterCA.Key) +
		secret("my-cluster-clients-ca-cert", "", "ca.crt", i.ClientsCA.Certificate) + secret("shop", hwv1alpha1.PasswordSourceLabel+`: "true"`, "password", i.Password) +
		"---\n{apiVersion: v1, kind: Service, metadata: {name: my-cluster-kafka-bootstrap}, spec: {ports: [{port: 9093}]}}\n"
}
