package auth

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// Certificate returns the session of a verified client certificate. It lasts while the certificate is valid and, if
// that has a User's identity, while its login grant exists.
func (a *Authenticator) Certificate(verified *mtls.Credential) (wire.Session, error) {
	name, err := distinguishedName(verified.Certificate.RawSubject)
	if err != nil {
		return wire.Session{}, fmt.Errorf("read the certificate's subject: %w", err)
	}
	if name == "" {
		return wire.Session{}, errors.New("the certificate has an empty subject; issue one with a common name")
	}
	principal := user(name)
	grant := access.LoginGrant{Principal: principal.String(), Credential: verified.Identity.Credential}
	needsGrant := verified.Identity != identity.Identity{}
	session := wire.Session{Principal: principal, Expires: verified.Certificate.NotAfter, Check: func() error {
		if needsGrant && !grant.In(a.image.Load()) {
			return fmt.Errorf("the certificate of %s has no login grant; its User was deleted or has another certificate", principal)
		}
		return verified.Check()
	}}
	if err := session.Check(); err != nil {
		return wire.Session{}, err
	}
	return session, nil
}
