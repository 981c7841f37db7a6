package auth

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/subtle"
	"encoding/base64"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// scramClient computes RFC 5802 without the library, so that it can deviate as real clients do.
type scramClient struct {
	mechanism              scramMechanism
	header, bare, password string
	// nonce returns the final message's nonce; nil repeats the server's.
	nonce func(combined string) string
}

func clientOf(name, password string) scramClient {
	return scramClient{mechanism: scramSHA512, header: "n,,", bare: "n=" + name + ",r=abc", password: password}
}

func (c scramClient) login(t testing.TB, f *fixture) (serverFirst []string, _ *wire.Session, _ error) {
	t.Helper()
	exchange := f.beginSCRAM(c.mechanism)
	challenge, _, err := exchange(t.Context(), []byte(c.header+c.bare))
	if err != nil {
		return nil, nil, err
	}
	serverFirst = strings.Split(string(challenge), ",")
	nonce := serverFirst[0][2:]
	if c.nonce != nil {
		nonce = c.nonce(nonce)
	}
	encode := base64.StdEncoding.EncodeToString
	mac := func(key []byte, text string) []byte {
		h := hmac.New(c.mechanism.hash, key)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	salt, _ := base64.StdEncoding.DecodeString(serverFirst[1][2:])
	storedKey := c.mechanism.hash()
	salted, _ := pbkdf2.Key(c.mechanism.hash, c.password, salt, 4096, storedKey.Size())
	proof := mac(salted, "Client Key")
	storedKey.Write(proof)
	final := "c=" + encode([]byte(c.header)) + ",r=" + nonce
	signed := c.bare + "," + string(challenge) + "," + final
	subtle.XORBytes(proof, proof, mac(storedKey.Sum(nil), signed))
	verifier, session, err := exchange(t.Context(), []byte(final+",p="+encode(proof)))
	if want := "v=" + encode(mac(mac(salted, "Server Key"), signed)); err == nil && string(verifier) != want || err != nil && verifier != nil {
		t.Fatalf("got the verifier %q with the error %v", verifier, err)
	}
	return serverFirst, session, err
}

func repeatNonce(combined string) string { return "abc" + combined }

func TestSCRAM(t *testing.T) {
	const unprepared = "I\u00adX \u2168" // SASLprep would make this "IX IX"
	f := newFixture(t, stored(scramSHA512, "alice", "secret"), stored(scramSHA256, "bob", "secret"), stored(scramSHA512, "a=b,ë", unprepared))
	for name, test := range map[string]struct {
		change               func(*scramClient)
		user, message, cause string
	}{
		"SHA-512":                 {change: func(*scramClient) {}, user: "alice"},
		"SHA-256":                 {change: func(c *scramClient) { c.mechanism, c.bare = scramSHA256, "n=bob,r=abc" }, user: "bob"},
		"escapes, no SASLprep":    {change: func(c *scramClient) { *c = clientOf("a=3Db=2Cë", unprepared) }, user: "a=b,ë"},
		"extension":               {change: func(c *scramClient) { c.bare += ",tokenauth=false,x=y" }, user: "alice"},
		"own authorization id":    {change: func(c *scramClient) { c.header = "n,a=alice," }, user: "alice"},
		"could bind the channel":  {change: func(c *scramClient) { c.header = "y,," }, user: "alice"},
		"librdkafka before 2.6.1": {change: func(c *scramClient) { c.nonce = repeatNonce }, user: "alice"},

		"wrong password":               {change: func(c *scramClient) { c.password = "guess" }, cause: `wrong password for user "alice"`},
		"wrong password of librdkafka": {change: func(c *scramClient) { c.password, c.nonce = "guess", repeatNonce }, cause: "wrong password"},
		"unknown user":                 {change: func(c *scramClient) { c.bare = "n=eve,r=abc" }, cause: "no credential"},
		"other mechanism's user":       {change: func(c *scramClient) { c.bare = "n=bob,r=abc" }, cause: "no credential"},
		"without the server's nonce":   {change: func(c *scramClient) { c.nonce = func(string) string { return "abc" } }, cause: "alice"},
		"other prefix of the nonce":    {change: func(c *scramClient) { c.nonce = func(n string) string { return "x" + n } }, cause: "alice"},
		"other authorization id":       {change: func(c *scramClient) { c.header = "n,a=bob," }, message: otherAuthorizationID},
		"channel binding":              {change: func(c *scramClient) { c.header = "p=tls-exporter,," }, cause: "channel binding"},
		"mandatory extension":          {change: func(c *scramClient) { c.bare = "m=x," + c.bare }, cause: "malformed"},
		"invalid escape":               {change: func(c *scramClient) { c.bare = "n=a=b,r=abc" }, cause: "malformed"},
		"delegation token":             {change: func(c *scramClient) { c.bare += ",tokenauth=true" }, cause: "delegation tokens"},
	} {
		t.Run(name, func(t *testing.T) {
			client := clientOf("alice", "secret")
			test.change(&client)
			if _, session, err := client.login(t, f); test.user != "" {
				wantSession(t, session, err, test.user)
			} else {
				wantRejection(t, session, err, test.message, test.cause)
			}
		})
	}
}

func TestUnknownUsersGetTheSameKindOfChallengeFromEveryBroker(t *testing.T) {
	alice := stored(scramSHA512, "alice", "secret")
	alice.Iterations = 8192
	challenge := func(name string) []string {
		serverFirst, _, _ := clientOf(name, "guess").login(t, newFixture(t, alice))
		return serverFirst
	}
	known, eve, again, mallory := challenge("alice"), challenge("eve"), challenge("eve"), challenge("mallory")
	if eve[1] != again[1] || eve[1] == mallory[1] || len(eve[1]) != len(known[1]) || eve[2] != known[2] || eve[0] == again[0] {
		t.Fatalf("alice got %v, eve %v and %v, mallory %v", known, eve, again, mallory)
	}
}

func TestPasswordSessionEndsWithItsCredential(t *testing.T) {
	for name, test := range map[string]struct {
		record metadata.Record
		ends   bool
	}{
		"equal record":    {stored(scramSHA512, "alice", "secret"), false},
		"other mechanism": {stored(scramSHA256, "alice", "new"), false},
		"new password":    {stored(scramSHA512, "alice", "new"), true},
		"deletion":        {&metadata.RemoveUserScramCredentialRecord{Name: "alice", Mechanism: scramSHA512.code}, true},
	} {
		f := newFixture(t, stored(scramSHA512, "alice", "secret"))
		_, session, err := clientOf("alice", "secret").login(t, f)
		wantSession(t, session, err, "alice")
		if f.apply(test.record); (session.Check() != nil) != test.ends {
			t.Errorf("%s: Check returned %v", name, session.Check())
		}
	}
}

// FuzzSCRAM checks that no pair of messages authenticates, which would take the server's nonce and the password, and
// that errors do not quote them. NONCE in the final message stands for the server's nonce.
func FuzzSCRAM(f *testing.F) {
	proof := ",p=" + base64.StdEncoding.EncodeToString(make([]byte, 32))
	f.Add("n,,n=alice,r=abc", "c=biws,r=abcNONCE"+proof)
	f.Add("n,,n=alice,r=abc", "c=biws,r=abcabcNONCE"+proof)
	f.Add("n,,n=eve,r=abc,x=y", "c=biws,r=abcabcNONCE,p=hunter2")
	f.Add("y,a=a=2Cb,n=a=2Cb,r=", "c=,r=,hunter2")
	f.Add("\x00alice\x00hunter2,,,", "")
	fixture := newFixture(f, stored(scramSHA256, "alice", "secret"))
	f.Fuzz(func(t *testing.T, first, final string) {
		exchange := &scramExchange{authenticator: fixture.Authenticator, mechanism: scramSHA256, serverNonce: "NONCE"}
		_, session, err := exchange.step(t.Context(), []byte(first))
		if err == nil && session == nil {
			_, session, err = exchange.step(t.Context(), []byte(final))
		}
		if session != nil || err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Fatalf("got %+v, %v", session, err)
		}
	})
}
