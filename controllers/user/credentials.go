package user

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/internal/secretdata"
)

// chosenCredentials are the credentials that a User's Secret should have. With a rejection, they are the present ones, if any.
type chosenCredentials struct {
	credentials
	notAfter *metav1.Time
	// issued describes new credentials.
	issued   string
	rejected rejection

	// served is the record of rotations that goes with the password.
	served served
	// replaced is the password that stays valid for the overlap, if there is to be one.
	replaced string
	// waiting is why a rotation has not begun.
	waiting string
}

// resolveCredentials is given the User's Secret, which is empty if it has none.
func (r *Reconciler) resolveCredentials(ctx context.Context, o *observed, u *hwv1alpha1.User, current *corev1.Secret, requested rotation) (chosenCredentials, error) {
	switch u.Spec.Authentication.Type {
	case hwv1alpha1.UserPassword:
		var source map[string][]byte
		if ref := u.Spec.Authentication.PasswordSecretRef; ref != nil {
			var err error
			if source, err = r.sources.read(ctx, u.Namespace, string(ref.Name)); err != nil {
				return chosenCredentials{}, err
			}
		}
		password := string(current.Data[hwv1alpha1.UserKeyPassword])
		return o.rotate(u, choosePassword(u, o.stored, password, source, r.derivations), password, requested), nil
	case hwv1alpha1.UserCertificate:
		return r.resolveCertificate(ctx, o, u, current.Data)
	default:
		return chosenCredentials{}, nil
	}
}

// choosePassword is given the password in the User's Secret, and the content of the Secret in passwordSecretRef, which is
// nil if the operator may not read it.
func choosePassword(u *hwv1alpha1.User, have stored, current string, source map[string][]byte, d derivations) (c chosenCredentials) {
	if checkPassword(current) == nil {
		c.password = current
	}
	ref := u.Spec.Authentication.PasswordSecretRef
	if ref == nil {
		for _, credential := range have.credentials {
			if !have.managesCredentials() && (c.password == "" || !d.verifier(c.password)(credential)) {
				c.rejected = reject(hwv1alpha1.ReasonCredentialExists, "%s has a password that no User manages; to keep it, reference it in "+
					"spec.authentication.passwordSecretRef or use the type External; to replace it, delete it with kafka-configs", u.Principal())
				return c
			}
		}
		if c.password == "" {
			c.password, c.issued = rand.Text(), "a generated password"
		}
		return c
	}
	key := cmp.Or(ref.Key, hwv1alpha1.UserKeyPassword)
	supplied := string(source[key]) // Not trimmed: an application that reads the same Secret would send another password.
	switch unreadable, invalid := secretdata.Check(source, key), checkPassword(supplied); {
	case source == nil:
		c.rejected = reject(hwv1alpha1.ReasonPasswordUnavailable, "Secret %s does not exist or lacks the label %s=true", ref.Name, hwv1alpha1.PasswordSourceLabel)
	case unreadable != nil:
		c.rejected = reject(hwv1alpha1.ReasonPasswordUnavailable, "key %s of Secret %s %v", key, ref.Name, unreadable)
	case invalid != nil:
		c.rejected = reject(hwv1alpha1.ReasonPasswordUnavailable, "key %s of Secret %s is not a valid password: %v", key, ref.Name, invalid)
	case supplied != c.password:
		c.password, c.issued = supplied, "the password from Secret "+string(ref.Name)
	}
	return c
}

func (r *Reconciler) resolveCertificate(ctx context.Context, o *observed, u *hwv1alpha1.User, current map[string][]byte) (c chosenCredentials, err error) {
	pair, _ := pki.ParseKeyPair(current) // An unusable pair is replaced.
	switch ca, err := certificates.ClientsCA(ctx, r.client, o.set); {
	case errors.Is(err, certificates.ErrCAUnavailable):
		c.rejected = reject(hwv1alpha1.ReasonCertificateUnavailable, "%v; see the conditions of ReplicaSet %s", err, o.set.Name)
	case err != nil:
		return c, err
	default:
		request := certificates.UserRequest(o.set, u.EffectiveUsername(), holderOf(u).credential())
		if !o.now.Before(ca.RenewAt(o.now, pair, request)) {
			renewed, err := ca.Issue(o.now, request)
			if err != nil {
				c.rejected = reject(hwv1alpha1.ReasonCertificateUnavailable, "%v; see the conditions of ReplicaSet %s", err, o.set.Name)
				break
			}
			pair, c.issued = renewed, "a new certificate"
		}
		o.recheckAfter(max(ca.RenewAt(o.now, pair, request).Sub(o.now), afterFailure))
	}
	if pair != nil {
		data := pair.Data()
		c.certificate, c.key = string(data[hwv1alpha1.UserKeyCertificate]), string(data[hwv1alpha1.UserKeyPrivateKey])
		c.notAfter = new(metav1.NewTime(pair.Certificate().NotAfter))
	}
	return c, nil
}
