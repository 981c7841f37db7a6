package auth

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

// keySet holds the issuer of tokens and its public keys. It is immutable.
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

func (k signingKey) equal(other signingKey) bool { return k.id == other.id && k.der == other.der }

// parseKeySet reads a JSON Web Key Set with the additional members "issuer" and "previousIssuers".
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
	return newKeySet(file.Issuer, file.Previous, file.Keys)
}

// newKeySet skips keys that cannot verify a token (RFC 7517, section 5).
func newKeySet(issuer string, previous []previousIssuer, keys []json.RawMessage) (*keySet, error) {
	if len(keys) > maxKeys {
		return nil, fmt.Errorf("%d keys exceed the limit of %d", len(keys), maxKeys)
	}
	set := &keySet{issuer: issuer, previous: previous}
	for _, raw := range keys {
		key, err := parseKey(raw)
		if err != nil || !verifiesTokens(key) {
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

// parseKey ignores the key's certificate. Trust comes from the source of the key set, and some providers publish certificates
// that Go rejects, such as WSO2's with a negative serial number.
func parseKey(raw json.RawMessage) (key jose.JSONWebKey, err error) {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(raw, &members); err != nil {
		return key, err
	}
	for _, name := range []string{"x5c", "x5t", "x5t#S256", "x5u"} {
		delete(members, name)
	}
	if raw, err = json.Marshal(members); err != nil {
		return key, err
	}
	err = key.UnmarshalJSON(raw)
	return key, err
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

var errUnknownKey = errors.New("the token is signed with an unknown key")

// verify checks a token's signature with the key that it names, or with each if it names none, and decodes its claims
// into each of claims. Keys in the token's own header are never used.
func (s *keySet) verify(token *jwt.JSONWebToken, claims ...any) (signingKey, error) {
	err := errUnknownKey
	for _, key := range s.keys {
		if id := token.Headers[0].KeyID; id != key.id && id != "" {
			continue
		}
		if token.Claims(key.public, claims...) == nil {
			return key, nil
		}
		err = errors.New("the token's signature or claims are invalid")
	}
	return signingKey{}, err
}

func (s *keySet) accepts(issuer string) bool {
	return issuer == s.issuer || issuer != "" && slices.Contains(s.previous, previousIssuer{issuer})
}

// trusts reports whether the issuer's key is in the set, which may be nil.
func (s *keySet) trusts(issuer string, key signingKey) bool {
	return s != nil && s.accepts(issuer) && slices.ContainsFunc(s.keys, func(other signingKey) bool { return other.der == key.der })
}
