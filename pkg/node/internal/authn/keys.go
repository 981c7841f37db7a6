package authn

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

const (
	maxKeys    = 64
	minRSABits = 2048
)

// keySet holds the issuer of ServiceAccount tokens and its public keys. It is immutable.
type keySet struct {
	issuer string
	// previous has the issuers whose tokens are still in use. The keys apply to all issuers, as in the API server.
	previous []previousIssuer
	keys     []signingKey
}

type previousIssuer struct {
	Issuer string `json:"issuer"`
}

type signingKey struct {
	id     string
	public any
	der    string // identifies the key across reloads
}

// parseKeySet reads a JSON Web Key Set with the additional members "issuer" and "previousIssuers". It skips keys that
// cannot verify a token (RFC 7517, section 5).
func parseKeySet(content []byte) (*keySet, error) {
	var file struct {
		Issuer   string            `json:"issuer"`
		Previous []previousIssuer  `json:"previousIssuers"`
		Keys     []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(content, &file); err != nil {
		return nil, fmt.Errorf("not a JSON Web Key Set: %w", err)
	}
	if file.Issuer == "" {
		return nil, errors.New(`the member "issuer" is missing`)
	}
	if len(file.Keys) > maxKeys {
		return nil, fmt.Errorf("%d keys exceed the limit of %d", len(file.Keys), maxKeys)
	}
	set := &keySet{issuer: file.Issuer, previous: file.Previous}
	for _, raw := range file.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(raw) != nil || !verifiesTokens(key) {
			continue
		}
		if der, err := x509.MarshalPKIXPublicKey(key.Key); err == nil {
			set.keys = append(set.keys, signingKey{id: key.KeyID, public: key.Key, der: string(der)})
		}
	}
	if len(set.keys) == 0 {
		return nil, fmt.Errorf("no key is a public ECDSA key or a public RSA key of at least %d bits", minRSABits)
	}
	return set, nil
}

func verifiesTokens(key jose.JSONWebKey) bool {
	if key.Use != "" && key.Use != "sig" {
		return false
	}
	switch public := key.Key.(type) {
	case *rsa.PublicKey:
		return public.N.BitLen() >= minRSABits
	case *ecdsa.PublicKey:
		return true
	}
	return false
}

// verify checks a token's signature with the key that it names. Keys in the token's own header are never used.
func (s *keySet) verify(token *jwt.JSONWebToken) (jwt.Claims, signingKey, error) {
	err := errors.New("the token is signed with an unknown key; it is from another Kubernetes cluster, or the key has not reached this broker yet")
	for _, key := range s.keys {
		if key.id != token.Headers[0].KeyID {
			continue
		}
		var claims jwt.Claims
		if token.Claims(key.public, &claims) == nil {
			return claims, key, nil
		}
		err = errors.New("the token's signature or claims are invalid")
	}
	return jwt.Claims{}, signingKey{}, err
}

func (s *keySet) accepts(issuer string) bool {
	return issuer == s.issuer || issuer != "" && slices.Contains(s.previous, previousIssuer{issuer})
}

// trusts reports whether the issuer's key is in the set, which may be nil.
func (s *keySet) trusts(issuer string, key signingKey) bool {
	return s != nil && s.accepts(issuer) && slices.ContainsFunc(s.keys, func(other signingKey) bool { return other.der == key.der })
}
