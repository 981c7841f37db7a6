package auth

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/highwater-io/highwater/internal/testkit/tokentest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	account  = "system:serviceaccount:shop:orders"
	audience = "highwater://shop/logs"
)

func validClaims() jwt.Claims { return tokentest.Claims(account, audience, now) }

func tokenFixture(t testing.TB, issuers ...tokentest.Issuer) *fixture {
	f := newFixture(t, granted("User:"+account, "id"))
	keys, err := parseKeySet(tokentest.KeyFile(issuers...))
	if err != nil {
		t.Fatal(err)
	}
	f.keys.Store(keys)
	return f
}

func initialResponse(token string) string { return "n,,\x01auth=Bearer " + token + "\x01\x01" }

func TestTokens(t *testing.T) {
	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	issuer, rsaIssuer := tokentest.NewIssuer("ec"), tokentest.Issuer{KeyID: "rsa", Algorithm: jose.RS256, Key: rsaKey}
	f := tokenFixture(t, issuer, rsaIssuer)
	with := func(change func(*jwt.Claims)) string {
		claims := validClaims()
		change(&claims)
		return issuer.Sign(claims)
	}
	at := func(d time.Duration) *jwt.NumericDate { return jwt.NewNumericDate(now.Add(d)) }
	parts := strings.Split(issuer.Sign(validClaims()), ".")
	otherPayload := strings.Split(with(func(c *jwt.Claims) { c.Expiry = at(1000 * time.Hour) }), ".")[1]
	for name, test := range map[string]struct{ token, cause string }{
		"ES256":             {issuer.Sign(validClaims()), ""},
		"RS256":             {rsaIssuer.Sign(validClaims()), ""},
		"several audiences": {with(func(c *jwt.Claims) { c.Audience = jwt.Audience{"vault", audience} }), ""},
		"clock skew":        {with(func(c *jwt.Claims) { c.NotBefore, c.IssuedAt = at(clockSkew), at(clockSkew) }), ""},

		"API server's audience": {with(func(c *jwt.Claims) { c.Audience = jwt.Audience{tokentest.IssuerURL} }), "project one with the audience " + audience},
		"other ReplicaSet":      {with(func(c *jwt.Claims) { c.Audience = jwt.Audience{audience + "2"} }), "audience"},
		"no audience":           {with(func(c *jwt.Claims) { c.Audience = nil }), "audience"},
		"other issuer":          {with(func(c *jwt.Claims) { c.Issuer = "https://example.com" }), "issuer"},
		"no issuer":             {with(func(c *jwt.Claims) { c.Issuer = "" }), "issuer"},
		"no expiry":             {with(func(c *jwt.Claims) { c.Expiry = nil }), "does not expire"},
		"just expired":          {with(func(c *jwt.Claims) { c.Expiry = at(0) }), "expired at 2030-01-01T00:00:00Z"},
		"not yet valid":         {with(func(c *jwt.Claims) { c.NotBefore = at(clockSkew + time.Second) }), "not valid yet"},
		"other kind of subject": {with(func(c *jwt.Claims) { c.Subject = "admin" }), "not a ServiceAccount"},
		"subject with a suffix": {with(func(c *jwt.Claims) { c.Subject += ":x" }), "not a ServiceAccount"},
		"no grant":              {with(func(c *jwt.Claims) { c.Subject += "2" }), "create a User"},
		"unknown key":           {tokentest.NewIssuer("other").Sign(validClaims()), "unknown key"},
		"other key, same id":    {tokentest.NewIssuer("ec").Sign(validClaims()), "signature"},
		"changed claims":        {parts[0] + "." + otherPayload + "." + parts[2], "signature"},
		"other algorithm":       {tokentest.Issuer{KeyID: "rsa", Algorithm: jose.PS256, Key: rsaKey}.Sign(validClaims()), "signed with one of"},
		"public key as a MAC":   {tokentest.Issuer{KeyID: "rsa", Algorithm: jose.HS256, Key: rsaKey.N.Bytes()}.Sign(validClaims()), "signed with one of"},
		"unsigned":              {base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none","kid":"ec"}`)) + "." + parts[1] + ".", "signed with one of"},
	} {
		t.Run(name, func(t *testing.T) {
			challenge, session, err := f.oauthBearer(t.Context(), []byte(initialResponse(test.token)))
			if test.cause == "" {
				if wantSession(t, session, err, account); len(challenge) > 0 || !session.Expires.Equal(now.Add(time.Hour)) {
					t.Fatalf("got the challenge %q and %+v", challenge, session)
				}
				return
			}
			if wantRejection(t, session, err, invalidToken, test.cause); string(challenge) != invalidToken || strings.Contains(err.Error(), "eyJ") {
				t.Fatalf("got the challenge %q and the error %v", challenge, err)
			}
		})
	}
}

func TestOAuthBearerFraming(t *testing.T) {
	issuer := tokentest.NewIssuer("key")
	f, token := tokenFixture(t, issuer), issuer.Sign(validClaims())
	for message, valid := range map[string]bool{
		"n,,|auth=Bearer TOKEN||":                                   true,
		"n,a=,|auth=bearer  TOKEN\n||":                              true,
		"n,a=" + account + ",|host=b|auth=Bearer TOKEN|a_b=c=d e||": true,
		"n,a=admin,|auth=Bearer TOKEN||":                            false,
		"n,,|auth=Bearer TOKEN|":                                    false,
		"n,,|auth=Bearer TOKEN|||":                                  false,
		"n,,|auth=Basic TOKEN||":                                    false,
		"n,,|auth=Bearer x|auth=Bearer TOKEN||":                     false,
		"n,,|auth=Bearer TOKEN|novalue||":                           false,
		"p=tls-unique,,|auth=Bearer TOKEN||":                        false,
		"n,,||":                                                     false,
		"|":                                                         false,
	} {
		_, session, err := f.oauthBearer(t.Context(), []byte(strings.NewReplacer("|", "\x01", "TOKEN", token).Replace(message)))
		if (session != nil) != valid || (err == nil) != valid {
			t.Errorf("%q: got %+v, %v", message, session, err)
		}
	}
}

func TestTokenSessionsFollowTheKeyFileAndTheGrant(t *testing.T) {
	old, next := tokentest.NewIssuer("old"), tokentest.NewIssuer("next")
	f, path := newFixture(t, granted("User:"+account, "id")), filepath.Join(t.TempDir(), "keys.json")
	var log bytes.Buffer
	file := f.KeyFile(path, slog.New(slog.NewTextHandler(&log, nil)))
	withNewIssuer := func(signer tokentest.Issuer) []byte {
		member := `"issuer":"` + tokentest.IssuerURL + `"`
		changed := `"issuer":"https://new.example","previousIssuers":[{` + member + `,"replacedAt":"2030-01-01T00:00:00Z"}]`
		return bytes.Replace(tokentest.KeyFile(signer), []byte(member), []byte(changed), 1)
	}
	var session *wire.Session
	for _, step := range []struct {
		name              string
		content           []byte
		oldValid, changes bool
	}{
		{"missing", nil, false, false},
		{"created", tokentest.KeyFile(old), true, true},
		{"truncated", tokentest.KeyFile(next)[:50], true, false},
		{"no issuer", bytes.Replace(tokentest.KeyFile(next), []byte(tokentest.IssuerURL), nil, 1), true, false},
		{"only a secret key", []byte(`{"issuer":"x","keys":[{"kty":"oct","k":"c2VjcmV0"}]}`), true, false},
		{"oversized", append(tokentest.KeyFile(next), bytes.Repeat([]byte{' '}, maxKeyFileBytes)...), true, false},
		{"key added", bytes.Replace(tokentest.KeyFile(next, old), []byte("["), []byte(`[{"kty":"future"},`), 1), true, true},
		{"key withdrawn", tokentest.KeyFile(next), false, true},
		{"previous issuer", withNewIssuer(old), true, true},
		{"previous issuer, key withdrawn", withNewIssuer(next), false, true},
		{"other issuer", bytes.Replace(tokentest.KeyFile(old), []byte("https"), []byte("http"), 1), false, true},
		{"deleted", nil, false, true},
		{"restored", tokentest.KeyFile(old), true, true},
	} {
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
		if step.content != nil {
			if err := os.WriteFile(path, step.content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		log.Reset()
		before := f.revalidations
		file.Reload()
		file.Reload()
		fresh, err := f.verifyToken(old.Sign(validClaims()))
		if session == nil {
			session = fresh
		}
		if (err == nil) != step.oldValid || session != nil && (session.Check() == nil) != step.oldValid {
			t.Errorf("%s: a new session got %v; want both it and the open one valid: %t", step.name, err, step.oldValid)
		}
		if (f.revalidations > before) != step.changes || f.revalidations > before+1 || strings.Count(log.String(), "\n") != 1 {
			t.Errorf("%s: %d revalidations, and the log:\n%s", step.name, f.revalidations-before, &log)
		}
	}
	if f.apply(&metadata.RemoveAccessControlEntryRecord{ID: grantID}); session.Check() == nil {
		t.Error("the session outlived its grant")
	}
}

// FuzzOAuthBearer checks that no message authenticates without the issuer's key, and that errors do not quote it.
func FuzzOAuthBearer(f *testing.F) {
	f.Add(initialResponse(tokentest.NewIssuer("key").Sign(validClaims())))
	f.Add("n,a=a=2Cb,\x01host=hunter2\x01auth=Bearer hunter2.e30.\x01\x01")
	f.Add("\x00alice\x00hunter2")
	f.Add("\x01")
	fixture := tokenFixture(f, tokentest.NewIssuer("key"))
	f.Fuzz(func(t *testing.T, message string) {
		_, session, err := fixture.oauthBearer(t.Context(), []byte(message))
		if session != nil || err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Fatalf("got %+v, %v", session, err)
		}
	})
}

// FuzzKeySet checks that a key file is either rejected or has an issuer and usable keys.
func FuzzKeySet(f *testing.F) {
	f.Add(tokentest.KeyFile(tokentest.NewIssuer("key")))
	f.Add([]byte(`{"issuer":"x","keys":[null,{"kty":"RSA","n":"AQAB","e":"AQAB"},{"kty":"EC","crv":"P-256"}]}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		if keys, err := parseKeySet(content); err == nil && (keys.issuer == "" || !keys.trusts(keys.issuer, keys.keys[0])) {
			t.Fatalf("accepted %+v", keys)
		}
	})
}
