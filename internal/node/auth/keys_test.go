package auth

import (
	"bytes"
	"testing"

	"github.com/highwater-io/highwater/internal/testkit/tokentest"
)

func TestKeyIsUsableDespiteAnInvalidCertificate(t *testing.T) {
	before, after, found := bytes.Cut(tokentest.KeyFile(tokentest.NewIssuer("a")), []byte(`"kid"`))
	if !found {
		t.Fatal("the key has no id")
	}
	for _, member := range []string{`"x5c":["AAAA"]`, `"x5t":"AAAA"`, `"x5t#S256":"AAAA"`} {
		keys, err := parseKeySet([]byte(string(before) + member + `,"kid"` + string(after)))
		if err != nil || keys.keys[0].id != "a" {
			t.Errorf("with %s: got %v, %v", member, keys, err)
		}
	}
}
