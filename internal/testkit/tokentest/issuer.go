// Package tokentest issues tokens for tests, as the Kubernetes API server and OIDC providers do.
package tokentest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// IssuerURL is the issuer in Claims and KeyFile.
const IssuerURL = "https://kubernetes.default.svc"

// Issuer signs tokens. Its methods panic on errors, which only invalid arguments cause.
type Issuer struct {
	KeyID     string
	Algorithm jose.SignatureAlgorithm
	Key       any
}

// NewIssuer returns an issuer with a new ECDSA key.
func NewIssuer(keyID string) Issuer {
	return Issuer{KeyID: keyID, Algorithm: jose.ES256, Key: must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))}
}

// Claims returns the claims of a token that is valid for 1 hour from now.
func Claims(subject, audience string, now time.Time) jwt.Claims {
	return jwt.Claims{
		Issuer: IssuerURL, Subject: subject, Audience: jwt.Audience{audience},
		IssuedAt: jwt.NewNumericDate(now), NotBefore: jwt.NewNumericDate(now), Expiry: jwt.NewNumericDate(now.Add(time.Hour)),
	}
}

// Sign returns a token. It has the further claims too.
func (i Issuer) Sign(claims jwt.Claims, further ...map[string]any) string {
	signer := must(jose.NewSigner(jose.SigningKey{Algorithm: i.Algorithm, Key: jose.JSONWebKey{Key: i.Key, KeyID: i.KeyID}}, nil))
	builder := jwt.Signed(signer).Claims(claims)
	for _, more := range further {
		builder = builder.Claims(more)
	}
	return must(builder.Serialize())
}

// KeyFile returns the content of a node's --service-account-keys.
func KeyFile(issuers ...Issuer) []byte {
	var keys []jose.JSONWebKey
	for _, i := range issuers {
		keys = append(keys, jose.JSONWebKey{Key: i.Key.(crypto.Signer).Public(), KeyID: i.KeyID, Algorithm: string(i.Algorithm), Use: "sig"})
	}
	return must(json.Marshal(map[string]any{"issuer": IssuerURL, "keys": keys}))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
