package kafkaspec

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// convertAuthentication fails rather than accept a client that the source rejects.
func convertAuthentication(f field, l *hwv1alpha1.Listener) (err error) {
	if !f.isSet() {
		return nil
	}
	var method hwv1alpha1.AuthenticationMethod
	switch kind := take[string](f.at("type")); kind {
	case "scram-sha-512":
		method = hwv1alpha1.AuthenticationScramSHA512
	case "tls":
		method = hwv1alpha1.AuthenticationCertificate
	case "oauth":
		method = hwv1alpha1.AuthenticationOIDC
		l.OIDC, err = convertOAuth(f)
	case "custom":
		method = hwv1alpha1.AuthenticationOIDC
		l.OIDC, err = convertCustom(f)
	default:
		return fmt.Errorf("the authentication type is %.64q; expected scram-sha-512, tls, oauth or custom", kind)
	}
	if l.Authentication = append(l.Authentication, method); !l.TLS && method != hwv1alpha1.AuthenticationScramSHA512 {
		l.TLS = true
		f.warn("requires TLS here, so clients must enable it")
	}
	return err
}

// oauthSettings are the fields of an oauth listener that decide which tokens it accepts, and as which principal.
type oauthSettings struct {
	issuer, keysURL, audience, claimCheck, tokenType string
	principal, fallback                              hwv1alpha1.OIDCPrincipal
}

func readOAuth(f field) (s oauthSettings, err error) {
	for name, target := range map[string]*string{
		"validIssuerUri": &s.issuer, "jwksEndpointUri": &s.keysURL, "clientId": &s.audience, "customClaimCheck": &s.claimCheck, "validTokenType": &s.tokenType,
		"userNameClaim": &s.principal.Claim, "userNamePrefix": &s.principal.Prefix, "fallbackUserNameClaim": &s.fallback.Claim, "fallbackUserNamePrefix": &s.fallback.Prefix,
	} {
		if *target, err = parse[string](f.at(name)); err != nil {
			return s, fmt.Errorf("the fields of %s that select tokens must be strings", f.path)
		}
	}
	if check := f.at("checkIssuer"); fmt.Sprint(check.value) == "false" {
		check.drop(true, "the issuer is always checked")
	} else {
		check.skip()
	}
	checkAudience, err := parse[bool](f.at("checkAudience"))
	if err == nil && checkAudience && s.audience == "" {
		err = errors.New("checkAudience requires clientId")
	} else if !checkAudience {
		s.audience = ""
	}
	return s, err
}

func convertOAuth(f field) (*hwv1alpha1.OIDCProvider, error) {
	const secure = "https://"
	s, err := readOAuth(f)
	switch {
	case err != nil:
		return nil, err
	case s.issuer == "":
		return nil, errors.New("it has no validIssuerUri, and the issuer of a token is always checked")
	case s.claimCheck != "" || s.tokenType != "":
		return nil, errors.New("tokens cannot be restricted by customClaimCheck or validTokenType; write the listener yourself, with oidc.audiences")
	case strings.HasPrefix(s.principal.Claim, "[") || strings.HasPrefix(s.fallback.Claim, "["):
		return nil, errors.New("the principal must be a top-level claim")
	case !strings.HasPrefix(s.keysURL, secure) && !strings.HasPrefix(s.issuer, secure):
		return nil, errors.New("brokers fetch a provider's keys only over HTTPS; give jwksEndpointUri an https:// URL")
	}
	p := &hwv1alpha1.OIDCProvider{Issuer: s.issuer, KeysURL: s.keysURL, Principal: &s.principal, AllowAnyAudience: s.audience == ""}
	if !strings.HasPrefix(s.keysURL, secure) {
		p.KeysURL = ""
		f.warn("has no jwksEndpointUri with HTTPS, so brokers discover the keys from the issuer; the tokens must be signed JWTs")
	}
	f.warn("ends a session exactly when its token expires; clients must reauthenticate (KIP-368) or reconnect")
	p.Principal.Claim = cmp.Or(p.Principal.Claim, hwv1alpha1.DefaultOIDCClaim)
	if s.principal.Prefix == "" || s.fallback.Claim != "" && s.fallback.Prefix == "" {
		f.warn("has no prefix for user names, so the listener has an empty one, and a token can name any User or super user")
	}
	if s.fallback.Claim != "" {
		p.FallbackPrincipal = &s.fallback
	}
	if p.AllowAnyAudience {
		f.note("accepts tokens for any audience; replace oidc.allowAnyAudience with oidc.audiences to restrict that")
	} else {
		p.Audiences = []string{s.audience}
	}
	if trusted := f.at("tlsTrustedCertificates").items(); len(trusted) > 0 {
		p.CA = &hwv1alpha1.OIDCProviderCA{Key: take[string](trusted[0].at("certificate"))}
		p.CA.Name = take[hwv1alpha1.ObjectName](trusted[0].at("secretName"))
	}
	return p, nil
}
