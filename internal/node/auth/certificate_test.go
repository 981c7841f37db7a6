package auth

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestCertificatesNeedAGrantOnlyWithAnIdentity(t *testing.T) {
	cluster, clients := mtlstest.NewCA("cluster"), mtlstest.NewCA("clients")
	store := mtls.NewStore(mtlstest.Node(0), func() time.Time { return now })
	trust := func(ca *mtlstest.CA) {
		files := cluster.Issue(mtlstest.Request{Identity: mtlstest.Node(0)}).Files(cluster)
		files[mtls.ListenerClientCAFile("EXTERNAL")] = mtlstest.Bundle(ca)
		files[mtls.ListenerExternalCAFile("EXTERNAL")] = mtlstest.Bundle(ca)
		if _, err := store.Set(files); err != nil {
			t.Fatal(err)
		}
	}
	trust(clients)
	f := newFixture(t, granted("User:CN=orders", "id-1"))
	login := func(name, credential string) (*wire.Session, error) {
		request := mtlstest.Request{Subject: pkix.Name{CommonName: name}, NotAfter: now.Add(time.Hour)}
		if credential != "" {
			request.Identity = mtlstest.User(credential)
		}
		verified, err := store.VerifyClient("EXTERNAL", []*x509.Certificate{clients.Issue(request).TLS().Leaf})
		if err != nil {
			t.Fatal(err)
		}
		session, err := f.Certificate(verified)
		return &session, err
	}
	managed, err := login("orders", "id-1")
	wantSession(t, managed, err, "CN=orders")
	own, err := login("billing", "")
	wantSession(t, own, err, "CN=billing")
	if !own.Expires.Equal(now.Add(time.Hour)) {
		t.Errorf("the session expires at %v", own.Expires)
	}
	for _, rejected := range [][2]string{{"orders", "id-0"}, {"billing", "id-1"}, {"", ""}} {
		if session, err := login(rejected[0], rejected[1]); err == nil {
			t.Errorf("%q: got %+v", rejected, session)
		}
	}
	if f.apply(&metadata.RemoveAccessControlEntryRecord{ID: grantID}); managed.Check() == nil || own.Check() != nil {
		t.Errorf("without the grant: got %v and %v", managed.Check(), own.Check())
	}
	if trust(cluster); own.Check() == nil {
		t.Error("the session outlived its CA")
	}
}

// The expected names are those that X500Principal.getName returns in Java 25.
func TestSubjectsAreFormattedAsInJava(t *testing.T) {
	x500 := func(n int) asn1.ObjectIdentifier { return asn1.ObjectIdentifier{2, 5, 4, n} }
	pilot := func(n int) asn1.ObjectIdentifier { return asn1.ObjectIdentifier{0, 9, 2342, 19200300, 100, 1, n} }
	tagged := func(id asn1.ObjectIdentifier, tag int, value string) attributeSET {
		return attributeSET{{id, asn1.RawValue{Tag: tag, Bytes: []byte(value)}}}
	}
	text := func(n int, value string) attributeSET { return tagged(x500(n), asn1.TagUTF8String, value) }
	for want, subject := range map[string][]attributeSET{
		"CN=g,OU=f,OU=e,O=d,STREET=c,L=b,ST=a,C=DE": {
			tagged(x500(6), asn1.TagPrintableString, "DE"), text(8, "a"), text(7, "b"), text(9, "c"), text(10, "d"), text(11, "e"), text(11, "f"), text(3, "g"),
		},
		"UID=u,DC=example,DC=com": {
			tagged(pilot(25), asn1.TagIA5String, "com"), tagged(pilot(25), asn1.TagIA5String, "example"), tagged(pilot(1), asn1.TagUTF8String, "u"),
		},
		"2.5.4.17=#0c0131,2.5.4.5=#13023132,1.2.840.113549.1.9.1=#16056140622e63,CN=a": {
			text(3, "a"), tagged(asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 1}, asn1.TagIA5String, "a@b.c"), tagged(x500(5), asn1.TagPrintableString, "12"), text(17, "1"),
		},
		"O=b,CN=a":                          {text(3, "a"), text(10, "b")},
		`CN=a\,b\=c\+d\<e\>f\#g\;h\"i\\j/k`: {text(3, `a,b=c+d<e>f#g;h"i\j/k`)},
		`CN=\ \ a  b\ \ `:                   {text(3, "  a  b  ")},
		"CN=\\\ra\nb\\00c\\\r":              {text(3, "\ra\nb\x00c\r")},
		"CN=Zoë 日本":                         {text(3, "Zoë 日本")},
		"CN=Zoë":                            {tagged(x500(3), asn1.TagT61String, "Zo\xeb")},
		"CN=ab":                             {tagged(x500(3), asn1.TagBMPString, "\x00a\x00b")},
		"CN=#12023132":                      {tagged(x500(3), asn1.TagNumericString, "12")},
		"CN=a+OU=b,O=o":                     {text(10, "o"), append(text(3, "a"), text(11, "b")...)},
	} {
		der, err := asn1.Marshal(subject)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := distinguishedName(der); got != want || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}
