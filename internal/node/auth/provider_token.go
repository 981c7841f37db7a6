package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxPrincipalBytes is also the limit of a User's username, so that a User can hold the ACLs of any principal.
const maxPrincipalBytes = 500

var providerAlgorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512,
}

// AddTo returns a listener's mechanisms with an OAUTHBEARER that accepts the provider's tokens. If they already have
// that mechanism, tokens from other issuers are verified as those of ServiceAccounts.
func (p *Provider) AddTo(mechanisms []wire.SASLMechanism) []wire.SASLMechanism {
	const name = "OAUTHBEARER"
	others := slices.DeleteFunc(slices.Clone(mechanisms), func(m wire.SASLMechanism) bool { return m.Name == name })
	serviceAccounts := len(others) < len(mechanisms)
	exchange := func(ctx context.Context, message []byte) ([]byte, *wire.Session, error) {
		return exchangeToken(message, func(text string) (*wire.Session, error) { return p.verifyToken(ctx, text, serviceAccounts) })
	}
	return append(others, wire.SASLMechanism{Name: name, Begin: func() wire.SASLExchange { return exchange }})
}

// verifyToken returns the session of a token. It lasts until the token expires, its key is withdrawn, or the settings
// change so that they could give another result.
func (p *Provider) verifyToken(ctx context.Context, text string, serviceAccounts bool) (*wire.Session, error) {
	var unverified struct {
		Issuer string `json:"iss"`
	}
	token, err := jwt.ParseSigned(text, providerAlgorithms)
	if err != nil || token.UnsafeClaimsWithoutVerification(&unverified) != nil {
		return nil, fmt.Errorf("the token is not a JWT that is signed with one of %v", providerAlgorithms)
	}
	state := p.state.Load()
	switch {
	case unverified.Issuer != "" && unverified.Issuer == state.config.Issuer:
	case serviceAccounts:
		return p.authenticator.verifyToken(text)
	case state.config.Issuer != "":
		return nil, fmt.Errorf("the token has the issuer %.200q instead of %q", unverified.Issuer, state.config.Issuer)
	}
	claims, signer, err := state.verify(token)
	if err != nil { // A provider may sign with a new key as soon as it has published it.
		if err := p.awaitFetch(ctx); err != nil {
			return nil, fmt.Errorf("%w: %w", errProviderUnavailable, err)
		}
		state = p.state.Load()
		if claims, signer, err = state.verify(token); err != nil {
			return nil, err
		}
	}
	name, err := claims.admit(state.config, p.authenticator.options.Now())
	if err != nil {
		return nil, err
	}
	issuer, audience, principals, groups := claims.Issuer, claims.audience(state.config), state.config.Principals, state.config.Groups
	return &wire.Session{Principal: user(name), Groups: claims.groups(groups), Expires: claims.Expiry.Time(), Check: func() error {
		now := p.state.Load()
		remapped := !slices.Equal(now.config.Principals, principals) || now.config.Groups != groups
		if remapped || !now.keys.trusts(issuer, signer) || !acceptsAudience(now.config, audience) {
			return errors.New("the token's signing key was withdrawn, or the listener's OIDC settings have changed")
		}
		return nil
	}}, nil
}

// providerClaims come from a token whose signature is verified, which makes them safe to log.
type providerClaims struct {
	jwt.Claims
	all map[string]any
}

func (s *providerState) verify(token *jwt.JSONWebToken) (claims providerClaims, signer signingKey, err error) {
	if s.keys == nil {
		return claims, signer, errUnknownKey
	}
	signer, err = s.keys.verify(token, &claims.Claims, &claims.all)
	return claims, signer, err
}

// admit validates the claims and returns the name of the principal.
func (c providerClaims) admit(config nodeapi.OIDCProvider, now time.Time) (string, error) {
	audience := c.audience(config)
	// Keycloak signs ID and logout tokens with the same keys as access tokens, and tells them apart by this claim.
	switch kind, typed := c.all["typ"].(string); {
	case typed && !strings.EqualFold(kind, "Bearer"):
		return "", fmt.Errorf("the token of %q has the type %q; send an access token", c.Subject, kind)
	case c.Expiry == nil:
		return "", fmt.Errorf("the token of %q does not expire", c.Subject)
	case !now.Before(c.Expiry.Time()):
		return "", fmt.Errorf("the token of %q expired at %s", c.Subject, c.Expiry.Time().UTC().Format(time.RFC3339))
	case !config.AllowAnyAudience && len(audience.values) == 0:
		return "", fmt.Errorf("the token of %q has no audience in the claim %q; request an access token that has one, "+
			"or set oidc.audienceClaim to another claim, such as client_id", c.Subject, audience.claim)
	case !acceptsAudience(config, audience):
		return "", fmt.Errorf("the token of %q has the audience %q; request one for any of %q", c.Subject, audience.values, config.Audiences)
	}
	if err := c.ValidateWithLeeway(jwt.Expected{Issuer: config.Issuer, Time: now}, clockSkew); err != nil {
		return "", fmt.Errorf("the token of %q is invalid; check the clocks: %w", c.Subject, err)
	}
	for _, principal := range config.Principals {
		if value, _ := c.all[principal.Claim].(string); value != "" {
			return principal.Prefix + value, checkPrincipal(principal.Prefix + value)
		}
	}
	return "", fmt.Errorf("the token of %q has no string in the claim %q", c.Subject, config.Principals[0].Claim)
}

// tokenAudience is the audience of a token, and the claim from which it was read.
type tokenAudience struct {
	claim  string
	values jwt.Audience
}

func audienceClaim(config nodeapi.OIDCProvider) string { return cmp.Or(config.AudienceClaim, "aud") }

func (c providerClaims) audience(config nodeapi.OIDCProvider) tokenAudience {
	claim := audienceClaim(config)
	return tokenAudience{claim, c.texts(claim)}
}

// texts reads a claim that is a string or a list of strings.
func (c providerClaims) texts(claim string) (all []string) {
	values, isList := c.all[claim].([]any)
	if !isList {
		values = []any{c.all[claim]}
	}
	for _, value := range values {
		if text, is := value.(string); is {
			all = append(all, text)
		}
	}
	return all
}

// groups returns the names of the token's groups. It skips those that no User can name, which only allows less.
func (c providerClaims) groups(config nodeapi.OIDCPrincipal) (names []string) {
	if config.Claim == "" {
		return nil
	}
	for _, value := range c.texts(config.Claim) {
		if name := config.Prefix + value; value != "" && checkPrincipal(name) == nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func acceptsAudience(config nodeapi.OIDCProvider, a tokenAudience) bool {
	return config.AllowAnyAudience ||
		a.claim == audienceClaim(config) && slices.ContainsFunc(config.Audiences, a.values.Contains)
}

// checkPrincipal rejects names that stand for other clients, whose ACLs the token would get.
func checkPrincipal(name string) error {
	switch {
	case len(name) > maxPrincipalBytes || strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("the token's principal %.100q has a control character or more than %d bytes", name, maxPrincipalBytes)
	case name == "ANONYMOUS" || name == "*" || strings.HasPrefix(name, "system:serviceaccount:"):
		return fmt.Errorf("the token's principal %q is reserved; use another claim or a prefix", name)
	}
	return nil
}
