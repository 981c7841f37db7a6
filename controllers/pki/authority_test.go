package pki

import (
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
)

const day = 24 * time.Hour

var (
	epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	scope = identity.Scope{Namespace: "shop", Name: "logs"}
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func nodeRequest(id int) Request {
	return Request{
		Identity: identity.Identity{Scope: scope, Role: identity.Node, NodeID: ident.NodeID(id)}, CommonName: fmt.Sprint("node-", id),
		Hosts: []string{fmt.Sprintf("logs-%d.logs-nodes.shop.svc", id), "192.0.2.1"}, Lifetime: 90 * day,
	}
}

func userRequest() Request {
	return Request{Identity: identity.Identity{Scope: scope, Role: identity.User, Credential: "a"}, CommonName: "orders, \"eu\"", Lifetime: 90 * day}
}

func next(t *testing.T, p AuthorityPolicy, now time.Time, s AuthorityState, want Cause) *Authority {
	t.Helper()
	a, cause, err := p.Next(now, s)
	if err != nil || cause != want {
		t.Fatalf("got the cause %q and the error %v; want the cause %q", cause, err, want)
	}
	return must(ParseAuthority(a.Data()))
}

func TestNodesLoadIssuedCertificates(t *testing.T) {
	ca, r := must(NewAuthority(epoch, "test", 365*day)), nodeRequest(3)
	pair := must(ca.Issue(epoch, r))
	data := pair.Data()
	data[mtls.CAFile] = ca.Trusted().PEM()
	store := mtls.NewStore(r.Identity, func() time.Time { return epoch.Add(-time.Minute) })
	if _, err := store.Set(data); err != nil || store.Check() != nil {
		t.Fatalf("a node whose clock is behind rejects the files: %v, %v", err, store.Check())
	}
	if c := pair.Certificate(); c.IsCA || len(c.IPAddresses) != 1 || len(c.DNSNames) != 1 {
		t.Errorf("got IsCA %t, the addresses %v and the names %v", c.IsCA, c.IPAddresses, c.DNSNames)
	}
	if must(ca.Issue(epoch, userRequest())).Verify(epoch, ca.Trusted(), x509.ExtKeyUsageServerAuth) == nil {
		t.Error("a User's certificate can authenticate a server")
	}
	if text := fmt.Sprintf("%v %+v", pair, ca); strings.Contains(text, "key") {
		t.Errorf("formatting prints the key: %s", text)
	}
}

func TestRenewAt(t *testing.T) {
	ca, other := must(NewAuthority(epoch, "test", 300*day)), must(NewAuthority(epoch, "test", 300*day))
	r := userRequest()
	with := func(edit func(*Request)) Request { changed := r; edit(&changed); return changed }
	pair, last := must(ca.Issue(epoch, r)), must(ca.Issue(epoch.Add(290*day), r))
	rotated := next(t, AuthorityPolicy{Lifetime: 300 * day, KeepPrevious: true, Schedule: Schedule{RotateAt: epoch}}, epoch.Add(day), AuthorityState{Stored: ca}, Requested)
	for name, c := range map[string]struct {
		ca      *Authority
		age     time.Duration
		current *KeyPair
		request Request
		want    time.Time
	}{
		"fresh":                      {ca, 0, pair, r, epoch.Add(60 * day)},
		"shorter lifetime":           {ca, 0, pair, with(func(r *Request) { r.Lifetime = 3 * day }), epoch.Add(2 * day)},
		"longer lifetime":            {ca, 0, pair, with(func(r *Request) { r.Lifetime = 200 * day }), epoch.Add(60 * day)},
		"limited by the CA":          {ca, 299 * day, last, r, epoch.Add(300*day + time.Second)},
		"previous CA without a link": {&Authority{KeyPair: other.KeyPair, Previous: ca.Trusted()}, 0, pair, r, epoch.Add(60 * day)},
		"previous CA with a link":    {ca: rotated, age: day, current: pair, request: r},
		"absent":                     {ca: ca, request: r},
		"expired":                    {ca: ca, age: 91 * day, current: pair, request: r},
		"unknown CA":                 {ca: other, current: pair, request: r},
		"other name":                 {ca: ca, current: pair, request: with(func(r *Request) { r.CommonName = "x" })},
		"other credential":           {ca: ca, current: pair, request: with(func(r *Request) { r.Identity.Credential = "b" })},
	} {
		if got := c.ca.RenewAt(epoch.Add(c.age), c.current, c.request); !got.Equal(c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestRotationKeepsOldAndNewCertificatesAndBundlesCompatible(t *testing.T) {
	p, now := AuthorityPolicy{Name: "test", Lifetime: 300 * day, KeepPrevious: true}, epoch
	generations := []*Authority{next(t, p, now, AuthorityState{}, Absent)}
	for i := range maxGenerations + 1 {
		p.RotateAt = now
		next(t, p, now.Add(time.Second-1), AuthorityState{Stored: generations[i]}, "")
		now = now.Add(time.Second)
		generations = append(generations, next(t, p, now, AuthorityState{Stored: generations[i]}, Requested))
		next(t, p, now.Add(day), AuthorityState{Stored: generations[i+1]}, "")
	}
	for i, issuer := range generations {
		pair := must(issuer.Issue(now, userRequest()))
		for j, verifier := range generations {
			if got, want := pair.Verify(now, verifier.Trusted()) == nil, max(i-j, j-i) <= maxGenerations; got != want {
				t.Errorf("generation %d accepts a certificate of generation %d: got %t, want %t", j, i, got, want)
			}
		}
	}
}

func TestAuthorityPolicy(t *testing.T) {
	base := AuthorityPolicy{Name: "test", Lifetime: 300 * day, KeepPrevious: true}
	old, supplied := next(t, base, epoch, AuthorityState{}, Absent), foreignCA(nil, nil)
	with := func(edit func(*AuthorityPolicy)) AuthorityPolicy { p := base; edit(&p); return p }
	external := with(func(p *AuthorityPolicy) { p.External, p.Supplied = true, supplied.KeyPair })
	stored := AuthorityState{Stored: old}
	for name, c := range map[string]struct {
		policy AuthorityPolicy
		age    time.Duration
		state  AuthorityState
		cause  Cause
		// trustsOld means that the old CA stays trusted, and linked that it verifies new certificates.
		trustsOld, linked bool
	}{
		"not due":                 {base, 199 * day, stored, "", true, true},
		"due":                     {base, 200 * day, stored, Due, true, true},
		"expired":                 {base, 301 * day, stored, Due, false, false},
		"rotation in the future":  {with(func(p *AuthorityPolicy) { p.RotateAt = epoch.Add(2 * day) }), day, stored, "", true, true},
		"revocation before it":    {with(func(p *AuthorityPolicy) { p.RevokeAt = epoch.Add(-time.Second) }), day, stored, "", true, true},
		"revoked":                 {with(func(p *AuthorityPolicy) { p.RevokeAt = epoch }), day, stored, Requested, false, true},
		"deleted but remembered":  {base, day, AuthorityState{Remembered: old}, Lost, true, true},
		"deleted":                 {base, day, AuthorityState{Published: old.Trusted()}, Lost, true, false},
		"supplied":                {external, day, stored, Supplied, true, false},
		"supplied but unreadable": {with(func(p *AuthorityPolicy) { p.External = true }), 250 * day, stored, "", true, true},
	} {
		t.Run(name, func(t *testing.T) {
			now := epoch.Add(c.age)
			a := next(t, c.policy, now, c.state, c.cause)
			linked := must(a.Issue(now, userRequest())).Verify(now, old.Trusted()) == nil
			if trusts := a.Trusted().Has(old.Certificate()); trusts != c.trustsOld || linked != c.linked {
				t.Errorf("got trustsOld %t and linked %t, want %t and %t", trusts, linked, c.trustsOld, c.linked)
			}
			if again := next(t, c.policy, now, AuthorityState{Stored: a}, ""); !again.Trusted().Equal(a.Trusted()) {
				t.Error("the result is not stable")
			}
		})
	}
	own := next(t, base, epoch, AuthorityState{Stored: supplied}, Requested)
	if len(own.Chain) != 1 {
		t.Error("a supplied CA has signed a generated one")
	}
}

// foreignCA returns a CA like cert-manager's. It is self-signed if issuer is nil.
func foreignCA(issuer *Authority, edit func(*x509.Certificate)) *Authority {
	key := must(newKey())
	template := &x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign, NotBefore: epoch, NotAfter: epoch.Add(1000 * day)}
	template.Subject.CommonName = "root"
	parent, signer, chain := template, key, Bundle(nil)
	if issuer != nil {
		template.Subject.CommonName, parent, signer, chain = "intermediate", issuer.Certificate(), issuer.key, issuer.Chain
	}
	if edit != nil {
		edit(template)
	}
	return &Authority{KeyPair: must(newKeyPair(append(Bundle{must(sign(template, key.Public(), parent, signer))}, chain...), key))}
}
