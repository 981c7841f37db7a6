package charthook

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/clientconfig"
	"github.com/highwater-io/highwater/internal/wire/mtls"
)

// testListener returns the listener for the round trip. It prefers internal ones, because a pod may not reach the
// addresses of the others, and then those with authentication, because they exercise more.
func testListener(set *resolved.ReplicaSet) (hwv1alpha1.ListenerStatus, error) {
	enforced := set.EnforcesACLs()
	usable := slices.DeleteFunc(slices.Clone(set.Status.Listeners), func(l hwv1alpha1.ListenerStatus) bool {
		return cmp.Or(l.State, hwv1alpha1.ListenerReady) != hwv1alpha1.ListenerReady || (enforced || authenticates(l)) && userType(l) == ""
	})
	if len(usable) == 0 {
		return hwv1alpha1.ListenerStatus{}, errors.New("none is Ready and accepts a User, or anonymous clients while ACLs are not enforced; see status.listeners")
	}
	rank := func(l hwv1alpha1.ListenerStatus) (rank int) {
		if cmp.Or(l.Type, hwv1alpha1.ListenerInternal) != hwv1alpha1.ListenerInternal {
			rank += 2
		}
		if userType(l) == "" {
			rank++
		}
		return rank
	}
	return slices.MinFunc(usable, func(a, b hwv1alpha1.ListenerStatus) int { return rank(a) - rank(b) }), nil
}

func authenticates(l hwv1alpha1.ListenerStatus) bool {
	return l.Security != nil && len(l.Security.Authentication) > 0
}

// userType returns a type of User that a listener accepts, or "" if it has no authentication for which the operator
// provides credentials.
func userType(l hwv1alpha1.ListenerStatus) hwv1alpha1.UserAuthenticationType {
	if !authenticates(l) {
		return ""
	}
	methods := slices.DeleteFunc(slices.Clone(l.Security.Authentication), func(m hwv1alpha1.AuthenticationMethod) bool { return m == hwv1alpha1.AuthenticationOIDC })
	switch {
	case len(methods) == 0:
		return ""
	case methods[0] == hwv1alpha1.AuthenticationCertificate:
		return hwv1alpha1.UserCertificate
	case len(methods) == 1 && methods[0] == hwv1alpha1.AuthenticationServiceAccount:
		return hwv1alpha1.UserServiceAccount
	}
	return hwv1alpha1.UserPassword
}

// testUser may use only the topic. Its name is fixed, so that the test's Role can name its Secret.
func (t SmokeTest) testUser(l hwv1alpha1.ListenerStatus, topic string) *hwv1alpha1.User {
	u := &hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: t.Namespace, Name: testName}, Spec: hwv1alpha1.UserSpec{
		ReplicaSetRef:  hwv1alpha1.ReplicaSetReference{Name: t.ReplicaSet},
		Authentication: hwv1alpha1.UserAuthentication{Type: userType(l)},
		Secret:         &hwv1alpha1.UserSecret{Listener: l.Name},
		ACLs: []hwv1alpha1.ACLRule{{
			Resource:   hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: topic},
			Operations: []hwv1alpha1.ACLOperation{hwv1alpha1.OperationRead, hwv1alpha1.OperationWrite},
		}},
	}}
	if u.Spec.Authentication.Type == hwv1alpha1.UserServiceAccount {
		u.Spec.Authentication.ServiceAccountRef = &t.ServiceAccount
	}
	return u
}

// userConfig reads the client.properties of a User that is ready, as an application would.
func (t SmokeTest) userConfig(ctx context.Context, u *hwv1alpha1.User) (clientconfig.Config, error) {
	if err := t.Client.Get(ctx, client.ObjectKeyFromObject(u), u); err != nil {
		return clientconfig.Config{}, err
	}
	if err := isTrue(u.Status.Conditions, hwv1alpha1.UserReady); err != nil {
		return clientconfig.Config{}, err
	}
	var secret corev1.Secret
	if err := t.Client.Get(ctx, client.ObjectKeyFromObject(u), &secret); err != nil {
		return clientconfig.Config{}, err
	}
	return clientconfig.Parse(secret.Data[hwv1alpha1.UserKeyJavaConfig])
}

// anonymousConfig trusts the cluster's CAs, and the system's for a listener with its own certificate.
func (t SmokeTest) anonymousConfig(ctx context.Context, set *resolved.ReplicaSet, l hwv1alpha1.ListenerStatus) (clientconfig.Config, error) {
	config := clientconfig.Config{BootstrapServers: l.Bootstrap}
	if l.Security == nil || !l.Security.TLS {
		return config, nil
	}
	var published corev1.ConfigMap
	if err := t.Client.Get(ctx, client.ObjectKey{Namespace: set.Namespace, Name: specs.CAConfigMapName(set)}, &published); err != nil {
		return config, err
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM([]byte(published.Data[mtls.CAFile])) {
		return config, fmt.Errorf("no CA is in ConfigMap %s", published.Name)
	}
	config.TLS = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	return config, nil
}
