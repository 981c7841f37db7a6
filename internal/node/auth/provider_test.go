package auth

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/highwater-io/highwater/internal/testkit/tokentest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

type providerFixture struct {
	*fixture
	server     *tokentest.Provider
	key        tokentest.Issuer
	config     nodeapi.OIDCProvider
	dir        string
	elapsed    time.Duration
	provider   *Provider
	mechanisms []wire.SASLMechanism // those of the listener, without the provider's
}

// newProviderFixture has a broker that has not fetched the keys yet.
func newProviderFixture(t *testing.T) *providerFixture {
	f := &providerFixture{fixture: newFixture(t), key: tokentest.NewIssuer("first"), dir: t.TempDir()}
	f.options.Now = func() time.Time { return now.Add(f.elapsed) }
	f.server = tokentest.NewProvider(f.key)
	t.Cleanup(f.server.Close)
	f.config = nodeapi.OIDCProvider{
		Issuer: f.server.URL, CAs: string(f.server.CA()), Audiences: []string{"kafka"},
		Principals: []nodeapi.OIDCPrincipal{{Claim: "email"}, {Claim: "sub", Prefix: "client/"}},
	}
	f.writeConfig()
	f.restart()
	return f
}

func (f *providerFixture) writeConfig() {
	text, _ := json.Marshal(f.config)
	if err := os.WriteFile(filepath.Join(f.dir, "config"), text, 0o600); err != nil {
		f.t.Fatal(err)
	}
}

func (f *providerFixture) restart() {
	f.provider = f.Provider(ProviderOptions{
		Listener: "SSO", ConfigFile: filepath.Join(f.dir, "config"), KeysFile: filepath.Join(f.dir, "keys"), Logger: slog.New(slog.DiscardHandler),
	})
}

func (f *providerFixture) pollAfter(d time.Duration) {
	f.elapsed += d
	f.provider.Poll(f.t.Context())
}

func (f *providerFixture) claims() jwt.Claims { return f.server.Claims("orders", "kafka", now) }

// login polls only if the login waits for a fetch.
func (f *providerFixture) login(token string) (session *wire.Session, err error) {
	mechanisms, done := f.provider.AddTo(f.mechanisms), make(chan struct{})
	go func() {
		defer close(done)
		_, session, err = mechanisms[len(mechanisms)-1].Begin()(f.t.Context(), []byte(initialResponse(token)))
	}()
	for {
		select {
		case <-done:
			return session, err
		default:
			runtime.Gosched()
		}
		f.provider.mu.Lock()
		waiting := f.provider.awaited != nil
		f.provider.mu.Unlock()
		if waiting {
			f.provider.Poll(f.t.Context())
		}
	}
}

func (f *providerFixture) mustLogin(key tokentest.Issuer) *wire.Session {
	f.t.Helper()
	session, err := f.login(key.Sign(f.claims()))
	wantSession(f.t, session, err, "client/orders")
	return session
}

func (f *providerFixture) wantRetriable(key tokentest.Issuer, cause string) {
	f.t.Helper()
	_, err := f.login(key.Sign(f.claims()))
	problem, _ := f.provider.Problem()
	if _, final := errors.AsType[*wire.SASLError](err); err == nil || final || !strings.Contains(problem.Message, cause) {
		f.t.Fatalf("got %#v and %+v; want an error that clients retry, and the cause %q", err, problem, cause)
	}
}

func TestProviderTokens(t *testing.T) {
	f := newProviderFixture(t)
	with := func(further map[string]any) string { return f.key.Sign(f.claims(), further) }
	unnamed := f.key
	unnamed.KeyID = ""
	for name, test := range map[string]struct{ token, principal, cause string }{
		"first claim":       {with(map[string]any{"email": "a@example.com", "typ": "Bearer"}), "a@example.com", ""},
		"fallback claim":    {with(map[string]any{"email": 7}), "client/orders", ""},
		"several audiences": {with(map[string]any{"aud": []string{"account", "kafka"}}), "client/orders", ""},
		"no key id":         {unnamed.Sign(f.claims()), "client/orders", ""},

		"no claim":           {with(map[string]any{"sub": ""}), "", `no string in the claim "email"`},
		"other audience":     {with(map[string]any{"aud": "account"}), "", `request one for any of ["kafka"]`},
		"no audience":        {with(map[string]any{"aud": []string{}}), "", "audience"},
		"other issuer":       {with(map[string]any{"iss": f.server.URL + "/"}), "", "issuer"},
		"ID token":           {with(map[string]any{"typ": "ID"}), "", "send an access token"},
		"no expiry":          {with(map[string]any{"exp": nil}), "", "does not expire"},
		"just expired":       {with(map[string]any{"exp": now.Unix()}), "", "expired"},
		"not yet valid":      {with(map[string]any{"nbf": now.Add(clockSkew + time.Second).Unix()}), "", "not valid yet"},
		"anonymous":          {with(map[string]any{"email": "ANONYMOUS"}), "", "reserved"},
		"ServiceAccount":     {with(map[string]any{"email": account}), "", "reserved"},
		"line break":         {with(map[string]any{"email": "a\nb"}), "", "control character"},
		"long principal":     {with(map[string]any{"email": strings.Repeat("a", maxPrincipalBytes+1)}), "", "more than 500 bytes"},
		"unpublished key":    {tokentest.NewIssuer("other").Sign(f.claims()), "", "unknown key"},
		"other key, same id": {tokentest.NewIssuer("first").Sign(f.claims()), "", "signature"},
		"opaque":             {"abcdef", "", "not a JWT"},
	} {
		t.Run(name, func(t *testing.T) {
			if session, err := f.login(test.token); test.cause != "" {
				wantRejection(t, session, err, invalidToken, test.cause)
			} else if wantSession(t, session, err, test.principal); !session.Expires.Equal(now.Add(time.Hour)) {
				t.Fatalf("the session expires at %s", session.Expires)
			}
		})
	}
}

// Amazon Cognito names the application in client_id of an access token, and in aud of an ID token.
func TestAnotherClaimCanRestrictTheAudience(t *testing.T) {
	f := newProviderFixture(t)
	claims := f.claims()
	claims.Audience = nil
	access := func(client any) string { return f.key.Sign(claims, map[string]any{"client_id": client}) }
	rejects := func(token, cause string) {
		t.Helper()
		session, err := f.login(token)
		wantRejection(t, session, err, invalidToken, cause)
	}
	rejects(access("kafka"), "set oidc.audienceClaim")

	f.config.AudienceClaim = "client_id"
	f.writeConfig()
	f.pollAfter(0)
	session, err := f.login(access("kafka"))
	wantSession(t, session, err, "client/orders")
	rejects(access("other"), `the audience ["other"]`)
	rejects(access(7), "no audience")
	rejects(f.key.Sign(f.claims()), `no audience in the claim "client_id"`)
}

func TestANewKeyWorksAtOnceAndAWithdrawnOneEndsItsSessions(t *testing.T) {
	f, second := newProviderFixture(t), tokentest.NewIssuer("second")
	old := f.mustLogin(f.key)
	f.server.Publish(f.key, second)
	current := f.mustLogin(second)
	f.mustLogin(f.key)

	f.server.Publish(second)
	if f.pollAfter(refreshInterval - time.Second); old.Check() != nil || f.server.Fetches.Load() != 2 {
		t.Fatalf("%d fetches; want 1 for each unknown key, and none before the keys are due", f.server.Fetches.Load())
	}
	before := f.revalidations
	if f.pollAfter(time.Second); old.Check() == nil || current.Check() != nil || f.revalidations == before {
		t.Fatalf("after the withdrawal, the old session has %v and the current one %v", old.Check(), current.Check())
	}
}

func TestKnownKeysOutlastAnOutageAndARestart(t *testing.T) {
	f, second := newProviderFixture(t), tokentest.NewIssuer("second")
	session := f.mustLogin(f.key)
	f.server.Publish() // A provider that has lost its keys is treated as one that is down.
	f.wantRetriable(second, "unusable")
	f.server.Down.Store(true)
	f.pollAfter(refreshInterval)
	if problem, failing := f.provider.Problem(); !failing || !problem.HasKeys || session.Check() != nil {
		t.Fatalf("got %+v, and the session has %v", problem, session.Check())
	}
	f.restart()
	f.mustLogin(f.key)
	f.wantRetriable(second, "status 503")

	f.server.Publish(second)
	f.server.Down.Store(false)
	f.pollAfter(retryInterval)
	if problem, failing := f.provider.Problem(); failing {
		t.Fatalf("the provider is back, but got %+v", problem)
	}
	f.mustLogin(second)
}

func TestKeysStillRotateWhileTheSettingsAreUnreadable(t *testing.T) {
	f, second := newProviderFixture(t), tokentest.NewIssuer("second")
	old := f.mustLogin(f.key)
	f.config.Principals = nil
	f.writeConfig()
	f.server.Publish(second)
	if f.pollAfter(refreshInterval); old.Check() == nil {
		t.Error("the session outlasts its withdrawn key")
	}
	f.server.Publish(f.key)
	f.mustLogin(f.key)
	if problem, _ := f.provider.Problem(); !strings.Contains(problem.Message, "must have an issuer and principals") {
		t.Errorf("got %+v", problem)
	}
}

func TestAProviderCannotInflateTheReportedProblem(t *testing.T) {
	f := newProviderFixture(t)
	f.config.KeysURL, f.config.CAs = f.server.URL+"/"+strings.Repeat("k", 4096), ""
	f.writeConfig()
	f.pollAfter(0)
	if problem, failing := f.provider.Problem(); !failing || len(problem.Message) > 1024 {
		t.Errorf("got %t and a message of %d bytes", failing, len(problem.Message))
	}
}

func TestChangedSettingsEndOnlyTheSessionsThatTheyAffect(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*nodeapi.OIDCProvider)
		ends   bool
	}{
		"further audience": {func(c *nodeapi.OIDCProvider) { c.Audiences = append(c.Audiences, "other") }, false},
		"any audience":     {func(c *nodeapi.OIDCProvider) { c.Audiences, c.AllowAnyAudience = nil, true }, false},
		"invalid file":     {func(c *nodeapi.OIDCProvider) { c.Issuer = "" }, false},
		"other audience":   {func(c *nodeapi.OIDCProvider) { c.Audiences = []string{"other"} }, true},
		"audience claim":   {func(c *nodeapi.OIDCProvider) { c.AudienceClaim = "client_id" }, true},
		"other claim":      {func(c *nodeapi.OIDCProvider) { c.Principals = c.Principals[:1] }, true},
		"other issuer":     {func(c *nodeapi.OIDCProvider) { c.Issuer += "/other" }, true},
		"groups":           {func(c *nodeapi.OIDCProvider) { c.Groups.Claim = "groups" }, true},
		"other keys":       {func(c *nodeapi.OIDCProvider) { c.KeysURL = c.Issuer + "/other" }, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newProviderFixture(t)
			session := f.mustLogin(f.key)
			test.change(&f.config)
			f.writeConfig()
			if f.pollAfter(0); (session.Check() != nil) != test.ends {
				t.Fatalf("the session has %v", session.Check())
			}
		})
	}
}

func TestSessionHasTheUsableGroupsOfItsToken(t *testing.T) {
	f := newProviderFixture(t)
	groupsOf := func(claim any) string {
		session, err := f.login(f.key.Sign(f.claims(), map[string]any{"groups": claim}))
		wantSession(t, session, err, "client/orders")
		return strings.Join(session.Groups, " ")
	}
	if got := groupsOf([]any{"ops"}); got != "" {
		t.Errorf("without the setting, the groups are %q", got)
	}
	f.config.Groups = nodeapi.OIDCPrincipal{Claim: "groups", Prefix: "sso/"}
	f.writeConfig()
	f.pollAfter(0)
	for want, claim := range map[string]any{
		"sso/a sso/b": []any{"b", "", 7, "c\nadmins", "a", "b", strings.Repeat("x", maxPrincipalBytes)}, "sso/ops": "ops", "": map[string]any{"a": "b"},
	} {
		if got := groupsOf(claim); got != want {
			t.Errorf("the groups are %q, want %q", got, want)
		}
	}
}

func TestKeysComeOnlyFromTheVerifiedProvider(t *testing.T) {
	f := newProviderFixture(t)
	// All servers of httptest have the same certificate.
	other := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/large" {
			_, _ = w.Write(make([]byte, maxKeyFileBytes+1))
			return
		}
		http.Redirect(w, r, f.server.URL+"/keys", http.StatusFound)
	}))
	defer other.Close()
	valid := f.config
	for cause, change := range map[string]func(*nodeapi.OIDCProvider){
		"certificate":         func(c *nodeapi.OIDCProvider) { c.CAs = "" },
		"not an https:// URL": func(c *nodeapi.OIDCProvider) { c.KeysURL = strings.Replace(c.Issuer, "https", "http", 1) + "/keys" },
		"status 302":          func(c *nodeapi.OIDCProvider) { c.KeysURL = other.URL },
		"larger than":         func(c *nodeapi.OIDCProvider) { c.KeysURL = other.URL + "/large" },
	} {
		f.config = valid
		change(&f.config)
		f.writeConfig()
		f.wantRetriable(f.key, cause)
	}
	f.config = valid
	f.config.Issuer += "/"
	f.writeConfig()
	f.pollAfter(0)
	if problem, _ := f.provider.Problem(); problem.HasKeys || !strings.Contains(problem.Message, "calls itself") {
		t.Fatalf("got %+v", problem)
	}
}

func TestServiceAccountsNeedTheirOwnMechanismBesideAProvider(t *testing.T) {
	f, kubernetes := newProviderFixture(t), tokentest.NewIssuer("kubernetes")
	f.apply(granted("User:"+account, "id"))
	f.keys.Store(tokenFixture(t, kubernetes).keys.Load())
	session, err := f.login(kubernetes.Sign(validClaims()))
	wantRejection(t, session, err, invalidToken, "issuer")

	if f.mechanisms, err = f.Mechanisms([]string{"OAUTHBEARER", "PLAIN"}); err != nil || len(f.provider.AddTo(f.mechanisms)) != 2 {
		t.Fatalf("got %v and %v", f.provider.AddTo(f.mechanisms), err)
	}
	session, err = f.login(kubernetes.Sign(validClaims()))
	wantSession(t, session, err, account)
	f.mustLogin(f.key)
	// Neither issuer's key signs for the other.
	for _, token := range []string{kubernetes.Sign(f.claims()), f.key.Sign(validClaims())} {
		session, err = f.login(token)
		wantRejection(t, session, err, invalidToken, "unknown key")
	}
}
