package user

import (
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestChoosePassword(t *testing.T) {
	const generated = "(generated)"
	source := func(password string) map[string][]byte { return map[string][]byte{"password": []byte(password)} }
	for name, c := range map[string]struct {
		referenced       bool
		source           map[string][]byte
		current, foreign string
		want, wantError  string
	}{
		"generates one":                      {want: generated},
		"keeps the generated one":            {current: "s3cret", want: "s3cret"},
		"replaces a damaged one":             {current: "s3cret\n", want: generated},
		"does not lock out existing clients": {foreign: "s3cret", wantError: "no User manages"},
		"knows its own password":             {foreign: "s3cret", current: "s3cret", want: "s3cret"},
		"follows the source":                 {referenced: true, source: source("n3w"), current: "s3cret", foreign: "other", want: "n3w"},
		"survives the loss of the source":    {referenced: true, current: "s3cret", want: "s3cret", wantError: "lacks the label"},
		"needs the key":                      {referenced: true, source: map[string][]byte{}, wantError: "missing or empty"},
		"names the other keys":               {referenced: true, source: map[string][]byte{"pw.txt": []byte("s3cret")}, wantError: "has the keys pw.txt"},
		"rejects a byte order mark":          {referenced: true, source: source("\ufeffs3cret"), wantError: "byte order mark"},
		"rejects UTF-16":                     {referenced: true, source: source("\xff\xfes\x00"), wantError: "UTF-16"},
		"rejects a line break":               {referenced: true, source: source("s3cret\n"), wantError: "echo -n"},
		"rejects an injected setting":        {referenced: true, source: source("s3cret\ndebug=all"), wantError: "printable ASCII"},
		"rejects Unicode":                    {referenced: true, source: source("s3cretß"), wantError: "printable ASCII"},
		"rejects a long one":                 {referenced: true, source: source(strings.Repeat("s3cret", 43)), wantError: "more than 256"},
	} {
		b, u := newBench(t), newUser(hwv1alpha1.UserPassword, "1")
		if c.referenced {
			u.Spec.Authentication.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: "source"}
		}
		if c.foreign != "" {
			b.setPassword(u, c.foreign)
		}
		got := choosePassword(u, b.stored(u), c.current, c.source, b.derivations)
		if c.want == generated && len(got.password) >= 26 && got.issued != "" {
			got.password = generated
		}
		if got.password != c.want || (c.wantError == "") != (got.rejected == rejection{}) || !strings.Contains(got.rejected.message, c.wantError) {
			t.Errorf("%s: got %+v", name, got)
		}
		if strings.Contains(got.rejected.message+got.issued, "s3cret") {
			t.Errorf("%s: a message contains the password: %+v", name, got)
		}
	}
}

func TestNewCredentialIsNotDerivedAgainToVerifyIt(t *testing.T) {
	b, u := newBench(t), newUser(hwv1alpha1.UserPassword, "a")
	b.run(u.Principal(), "s3cret", b.plan(u, "s3cret"), func() {})
	for _, mechanism := range mechanisms {
		credential := b.stored(u).credentials[mechanism]
		if _, known := b.matches.Get(matchKey(credential, "s3cret")); !known {
			t.Errorf("the stored credential of mechanism %d is unknown", mechanism)
		}
		if b.verifier("other")(credential) {
			t.Errorf("another password matches the credential of mechanism %d", mechanism)
		}
	}
}
