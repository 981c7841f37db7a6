package identity

import (
	"crypto/x509"
	"errors"
	"net/url"
	"testing"
)

func certificateWith(t *testing.T, names ...string) *x509.Certificate {
	t.Helper()
	certificate := &x509.Certificate{}
	for _, name := range names {
		uri, err := url.Parse(name)
		if err != nil {
			t.Fatal(err)
		}
		certificate.URIs = append(certificate.URIs, uri)
	}
	return certificate
}

func TestIdentitiesHaveOneSpelling(t *testing.T) {
	scope := Scope{Namespace: "shop", Name: "logs"}
	for name, want := range map[string]Identity{
		"highwater://shop/logs/node/0":    {Scope: scope, Role: Node},
		"highwater://shop/logs/node/1002": {Scope: scope, Role: Node, NodeID: 1002},
		"highwater://shop/logs/operator":  {Scope: scope, Role: Operator},
		"highwater://shop/logs/viewer":    {Scope: scope, Role: Viewer},
		"highwater://shop/logs/user/4f-a": {Scope: scope, Role: User, Credential: "4f-a"},
	} {
		got, err := Of(certificateWith(t, "spiffe://example.com/other", name))
		if err != nil || got != want || want.String() != name {
			t.Errorf("%s: got %+v, %v; want %+v, which is written %s", name, got, err, want, want)
		}
	}
}

func TestAmbiguousIdentitiesAreRejected(t *testing.T) {
	for _, names := range [][]string{
		{"highwater://shop/logs/node/01"},
		{"highwater://shop/logs/node/-1"},
		{"highwater://shop/logs/node/2147483648"},
		{"highwater://shop/logs/node"},
		{"highwater://shop/logs/operator/"},
		{"highwater://shop/logs/operator?x"},
		{"highwater://shop/logs/%6fperator"},
		{"highwater://shop:1/logs/operator"},
		{"highwater://x@shop/logs/operator"},
		{"highwater://shop/logs/user/a/../../operator"},
		{"highwater://shop/logs/admin"},
		{"highwater:///logs/operator"},
		{"highwater://shop//operator"},
		{"highwater://shop/logs/viewer", "highwater://shop/logs/operator"},
	} {
		if got, err := Of(certificateWith(t, names...)); err == nil || errors.Is(err, ErrNone) {
			t.Errorf("%v: got %+v, %v; want a rejection", names, got, err)
		}
	}
	if _, err := Of(certificateWith(t, "spiffe://shop/logs/operator")); !errors.Is(err, ErrNone) {
		t.Errorf("another scheme: got %v, want ErrNone", err)
	}
}
