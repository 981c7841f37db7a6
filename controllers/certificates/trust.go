package certificates

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/identity"
)

// This file gives other controllers the CAs that the ReplicaSet controller maintains.

// ErrCAUnavailable means that the ReplicaSet controller has not provided a CA. Its CertificatesValid condition has the
// cause.
var ErrCAUnavailable = errors.New("the CA is not available")

// ClientsCA loads the CA that issues the Users' certificates.
func ClientsCA(ctx context.Context, reader client.Reader, rs *resolved.ReplicaSet) (*pki.Authority, error) {
	key, secret := client.ObjectKey{Namespace: rs.Namespace, Name: specs.ClientsCASecretName(rs)}, &corev1.Secret{}
	if err := reader.Get(ctx, key, secret); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read Secret %s: %w", key, err)
	}
	if !specs.OwnsCASecret(rs, secret) {
		return nil, fmt.Errorf("%w: the operator has not created Secret %s", ErrCAUnavailable, key.Name)
	}
	ca, err := pki.ParseAuthority(secret.Data)
	if err != nil {
		return nil, fmt.Errorf("%w: Secret %s: %w", ErrCAUnavailable, key.Name, err)
	}
	return ca, nil
}

// UserRequest describes the certificate of the principal User:CN=username. credential is the ID of its login grant.
func UserRequest(rs *resolved.ReplicaSet, username, credential string) pki.Request {
	return pki.Request{
		Identity:   identity.Identity{Scope: specs.Scope(rs), Role: identity.User, Credential: credential},
		CommonName: username, Lifetime: specs.UserCertificateLifetime(rs),
	}
}

// BrokerCAs loads the CAs with which clients verify the brokers.
func BrokerCAs(ctx context.Context, reader client.Reader, rs *resolved.ReplicaSet) (pki.Bundle, error) {
	key, configMap := client.ObjectKey{Namespace: rs.Namespace, Name: specs.CAConfigMapName(rs)}, &corev1.ConfigMap{}
	if err := reader.Get(ctx, key, configMap); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read ConfigMap %s: %w", key, err)
	}
	if !specs.IsOwner(rs, configMap) {
		return nil, fmt.Errorf("%w: the operator has not created ConfigMap %s", ErrCAUnavailable, key.Name)
	}
	bundle, err := pki.ParseBundle([]byte(configMap.Data[mtls.CAFile]))
	if err != nil {
		return nil, fmt.Errorf("%w: ConfigMap %s: %s %w", ErrCAUnavailable, key.Name, mtls.CAFile, err)
	}
	return bundle, nil
}
