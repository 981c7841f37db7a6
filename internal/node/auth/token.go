package auth

import (
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// tokenAlgorithms are those with which the API server signs ServiceAccount tokens.
var tokenAlgorithms = []jose.SignatureAlgorithm{jose.RS256, jose.ES256, jose.ES384, jose.ES512}

// clockSkew is how far an issuer's clock may be ahead. It does not extend a token's life.
const clockSkew = time.Minute

var serviceAccountSubject = regexp.MustCompile(`^system:serviceaccount:[a-z0-9-]{1,63}:[a-z0-9.-]{1,253}$`)

var errNoKeys = errors.New("the broker has no ServiceAccount keys yet; check the file in --service-account-keys")

// verifyToken returns the session of a ServiceAccount token. It lasts until the token expires, its key or issuer is
// withdrawn, or its principal has no login grant.
func (a *Authenticator) verifyToken(text string) (*wire.Session, error) {
	token, err := jwt.ParseSigned(text, tokenAlgorithms)
	if err != nil {
		return nil, fmt.Errorf("the token is not a JWT that is signed with one of %v", tokenAlgorithms)
	}
	keys := a.keys.Load()
	if keys == nil {
		return nil, errNoKeys
	}
	var claims jwt.Claims
	signer, err := keys.verify(token, &claims)
	if errors.Is(err, errUnknownKey) {
		return nil, fmt.Errorf("%w; it is from another Kubernetes cluster, or the key has not reached this broker yet", err)
	}
	if err != nil {
		return nil, err
	}
	if !keys.accepts(claims.Issuer) {
		return nil, fmt.Errorf("the token of %q has the issuer %q instead of %q", claims.Subject, claims.Issuer, keys.issuer)
	}
	if err := checkClaims(claims, a.options.Scope.Audience(), a.options.Now()); err != nil {
		return nil, err
	}
	principal, issuer := user(claims.Subject), claims.Issuer
	session := &wire.Session{Principal: principal, Expires: claims.Expiry.Time(), Check: func() error {
		if !a.keys.Load().trusts(issuer, signer) {
			return errors.New("the token's issuer or signing key is no longer trusted")
		}
		if !access.HasLoginGrant(a.image.Load(), principal.String()) {
			return fmt.Errorf("%s has no login grant; create a User for the ServiceAccount", principal)
		}
		return nil
	}}
	if err := session.Check(); err != nil {
		return nil, err
	}
	return session, nil
}

// checkClaims validates claims whose signature is verified, which makes them safe to log.
func checkClaims(claims jwt.Claims, audience string, now time.Time) error {
	switch {
	case !serviceAccountSubject.MatchString(claims.Subject):
		return fmt.Errorf("the token's subject %q is not a ServiceAccount", claims.Subject)
	case claims.Expiry == nil:
		return fmt.Errorf("the token of %s does not expire; use a projected token", claims.Subject)
	case !now.Before(claims.Expiry.Time()):
		return fmt.Errorf("the token of %s expired at %s; the client must read its token file again", claims.Subject, claims.Expiry.Time().UTC().Format(time.RFC3339))
	}
	err := claims.ValidateWithLeeway(jwt.Expected{AnyAudience: jwt.Audience{audience}, Time: now}, clockSkew)
	switch {
	case errors.Is(err, jwt.ErrInvalidAudience):
		return fmt.Errorf("the token of %s has the audience %q; project one with the audience %s", claims.Subject, []string(claims.Audience), audience)
	case err != nil:
		return fmt.Errorf("the token of %s is invalid; check the clocks: %w", claims.Subject, err)
	}
	return nil
}
