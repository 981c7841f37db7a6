package tokentest

import (
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4/jwt"
)

// Provider serves the discovery document and the keys of an OIDC provider on loopback. Its URL is the issuer.
type Provider struct {
	*httptest.Server
	// Down makes it respond with status 503.
	Down atomic.Bool
	// Fetches counts the requests for the keys.
	Fetches atomic.Int64
	keys    atomic.Pointer[[]byte]
}

// NewProvider starts a provider that publishes the keys of issuers. The caller must close it.
func NewProvider(issuers ...Issuer) *Provider {
	p := &Provider{}
	p.Publish(issuers...)
	p.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case p.Down.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.URL.Path == "/.well-known/openid-configuration":
			_ = json.NewEncoder(w).Encode(map[string]string{"issuer": p.URL, "jwks_uri": p.URL + "/keys"})
		case r.URL.Path == "/keys":
			p.Fetches.Add(1)
			_, _ = w.Write(*p.keys.Load())
		default:
			http.NotFound(w, r)
		}
	}))
	return p
}

// Publish replaces the keys.
func (p *Provider) Publish(issuers ...Issuer) { p.keys.Store(new(KeyFile(issuers...))) }

// CA returns the PEM certificate that verifies the provider.
func (p *Provider) CA() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Certificate().Raw})
}

// Claims is the function of that name with the provider as the issuer.
func (p *Provider) Claims(subject, audience string, now time.Time) jwt.Claims {
	claims := Claims(subject, audience, now)
	claims.Issuer = p.URL
	return claims
}
