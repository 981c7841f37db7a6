package pki

import (
	"encoding/base64"
	"encoding/pem"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
)

func TestASecretWorksOrTheErrorNamesTheMistake(t *testing.T) {
	pair := mtlstest.NewCA("ca").Issue(mtlstest.Request{})
	replace := func(pairs ...string) func(string) string { return strings.NewReplacer(pairs...).Replace }
	der := func(text string) string {
		block, _ := pem.Decode([]byte(text))
		return string(block.Bytes)
	}
	for _, c := range []struct {
		edit func(string) string
		want string
	}{
		{replace("\n", "\r\n"), ""},
		{strings.TrimSpace, ""},
		{func(s string) string { return "\ufeff" + s }, ""},
		{func(s string) string { return "Bag Attributes\n    friendlyName: a\n" + s }, ""},
		{func(string) string { return "" }, "is missing or empty; the Secret has the keys tls.crt, tls.key"},
		{func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }, "is encoded in base64 twice"},
		{func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" }, ""},
		{func(s string) string { return strings.TrimSpace(s) + s }, "has 2 PEM blocks on one line"},
		{der, "is binary"},
		{replace("\n", `\n`), `has the characters \n`},
		{replace("\n", " "), "has lost its line breaks"},
		{replace("\n", "\n  "), "is indented"},
		{replace("BEGIN ", "BEGIN ENCRYPTED "), "has an encrypted key"},
	} {
		for _, file := range []string{"tls.crt", "tls.key"} {
			data := map[string][]byte{"tls.crt": pair.CertificatePEM, "tls.key": pair.KeyPEM}
			data[file] = []byte(c.edit(string(data[file])))
			_, err := ParseKeyPair(data)
			if (err == nil) != (c.want == "") || err != nil && !strings.HasPrefix(err.Error(), file+" "+c.want) {
				t.Errorf("%s: got %v, want %q", file, err, c.want)
			}
		}
	}
}
