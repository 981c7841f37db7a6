package user

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/resolved"
)

const (
	mechanismPlain       = "PLAIN"
	mechanismOAuthBearer = "OAUTHBEARER"

	// listenerCATTL is how often the operator reads the Secret of a listener's own certificate, which it does not cache.
	listenerCATTL = time.Minute
)

// methods lists the ways in which each type of User authenticates, best first.
var methods = map[hwv1alpha1.UserAuthenticationType][]struct {
	method    hwv1alpha1.AuthenticationMethod
	mechanism string
}{
	hwv1alpha1.UserPassword: {
		{hwv1alpha1.AuthenticationScramSHA512, "SCRAM-SHA-512"},
		{hwv1alpha1.AuthenticationScramSHA256, "SCRAM-SHA-256"},
		{hwv1alpha1.AuthenticationPlain, mechanismPlain},
	},
	hwv1alpha1.UserCertificate:    {{hwv1alpha1.AuthenticationCertificate, ""}},
	hwv1alpha1.UserServiceAccount: {{hwv1alpha1.AuthenticationServiceAccount, mechanismOAuthBearer}},
}

func mechanismFor(u *hwv1alpha1.User, offered []hwv1alpha1.AuthenticationMethod) (mechanism string, accepted bool) {
	for _, m := range methods[u.Spec.Authentication.Type] {
		if slices.Contains(offered, m.method) {
			return m.mechanism, true
		}
	}
	return "", false
}

// suits reports whether a listener accepts the User, and is one that its Secret may describe.
func suits(l hwv1alpha1.Listener, u *hwv1alpha1.User) bool {
	_, accepted := mechanismFor(u, l.Authentication)
	wanted := secretSpec(u).Listener
	return accepted && (wanted == "" || l.Name == wanted)
}

// selectListener returns the listener that the User's Secret describes, or nil if the ReplicaSet has none for it. The
// endpoint has no CA, and is zero while the brokers do not serve the listener.
func selectListener(set *resolved.ReplicaSet, u *hwv1alpha1.User) (*hwv1alpha1.Listener, endpoint) {
	listeners := set.EffectiveListeners()
	i := slices.IndexFunc(listeners, func(l hwv1alpha1.Listener) bool { return suits(l, u) })
	if i < 0 {
		return nil, endpoint{}
	}
	listener := &listeners[i]
	for _, s := range set.Status.Listeners {
		if s.Name == listener.Name && s.Bootstrap != "" && s.Security != nil && s.State != hwv1alpha1.ListenerRemoving {
			if mechanism, accepted := mechanismFor(u, s.Security.Authentication); accepted {
				return listener, endpoint{listener: s.Name, bootstrap: s.Bootstrap, tls: s.Security.TLS, mechanism: mechanism}
			}
		}
	}
	return listener, endpoint{}
}

// endpoint returns the endpoint for a User's Secret, and the cause if that is not the wanted one. While a listener or its
// CA is only temporarily unavailable, the Secret keeps the endpoint that it has.
func (r *Reconciler) endpoint(ctx context.Context, o *observed, u *hwv1alpha1.User, current map[string][]byte) (e endpoint, problem string, err error) {
	previous := endpoint{
		listener: u.Status.Listener, bootstrap: string(current[hwv1alpha1.UserKeyBootstrapServers]),
		tls: string(current[hwv1alpha1.UserKeySecurityProtocol]) != protocolSASLPlaintext, mechanism: string(current[hwv1alpha1.UserKeySASLMechanism]),
		ca: string(current[hwv1alpha1.UserKeyCA]),
	}
	listener, e := selectListener(o.set, u)
	held := func(l hwv1alpha1.Listener) bool { return l.Name == previous.listener && suits(l, u) }
	if listener == nil && slices.ContainsFunc(o.set.Status.AppliedListeners(), held) {
		e = previous // The listener's change or removal waits.
	}
	switch method, wanted := methods[u.Spec.Authentication.Type][0].method, secretSpec(u).Listener; {
	case listener == nil && wanted != "":
		return e, fmt.Sprintf("ReplicaSet %s has no listener %s that accepts this User; change spec.secret.listener, or add %s to the listener's authentication",
			o.set.Name, wanted, method), nil
	case listener == nil:
		return e, fmt.Sprintf("no listener of ReplicaSet %s accepts this User; add one with the authentication %s", o.set.Name, method), nil
	case e.bootstrap == "":
		return previous, fmt.Sprintf("listener %s is not ready for this User yet; see status.listeners of ReplicaSet %s", listener.Name, o.set.Name), nil
	case !e.tls:
		return e, "", nil
	}
	var bundle pki.Bundle
	if listener.Certificate == nil {
		bundle, err = certificates.BrokerCAs(ctx, r.client, o.set)
	} else {
		bundle, err = r.listenerCA(ctx, client.ObjectKey{Namespace: o.set.Namespace, Name: string(listener.Certificate.Name)})
		o.recheckAfter(listenerCATTL)
	}
	if errors.Is(err, certificates.ErrCAUnavailable) {
		return previous, fmt.Sprintf("listener %s: %v", listener.Name, err), nil
	}
	e.ca = string(bundle.PEM())
	return e, "", err
}

// listenerCA returns the certificates in the ca.crt of a listener's own certificate. A public CA's Secret has none.
func (r *Reconciler) listenerCA(ctx context.Context, key client.ObjectKey) (pki.Bundle, error) {
	type loaded struct {
		bundle pki.Bundle
		err    error
	}
	if cached, ok := r.listenerCAs.Get(key); ok {
		return cached.(loaded).bundle, cached.(loaded).err
	}
	var l loaded
	var secret corev1.Secret
	switch err := r.live.Get(ctx, key, &secret); {
	case client.IgnoreNotFound(err) != nil:
		return nil, fmt.Errorf("read Secret %s: %w", key, err)
	case err != nil:
		l.err = fmt.Errorf("%w: Secret %s does not exist", certificates.ErrCAUnavailable, key.Name)
	case len(secret.Data[hwv1alpha1.UserKeyCA]) > 0:
		if l.bundle, err = pki.ParseBundle(secret.Data[hwv1alpha1.UserKeyCA]); err != nil {
			l.err = fmt.Errorf("%w: Secret %s: %s %w", certificates.ErrCAUnavailable, key.Name, hwv1alpha1.UserKeyCA, err)
		}
	}
	r.listenerCAs.Set(key, l, listenerCATTL)
	return l.bundle, l.err
}
