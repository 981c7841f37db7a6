package auth

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

func TestPlain(t *testing.T) {
	f := newFixture(t, stored(scramSHA512, "alice", "secret"), stored(scramSHA256, "alice", "weaker"), stored(scramSHA256, "bob", "pä ss"))
	for message, want := range map[string]struct{ user, message string }{
		"\x00alice\x00secret":      {user: "alice"},
		"alice\x00alice\x00secret": {user: "alice"},
		"\x00bob\x00pä ss":         {user: "bob"},
		"\x00alice\x00weaker":      {message: invalidPassword},
		"\x00bob\x00secret":        {message: invalidPassword},
		"\x00eve\x00secret":        {message: invalidPassword},
		"bob\x00alice\x00secret":   {message: otherAuthorizationID},
		"\x00\x00secret":           {message: "Authentication failed: username not specified"},
		"\x00alice\x00":            {message: "Authentication failed: password not specified"},
		"alice\x00secret":          {message: "Invalid SASL/PLAIN response: expected 3 tokens, got 2"},
		"\x00alice\x00secret\x00":  {message: "Invalid SASL/PLAIN response: expected 3 tokens, got 4"},
	} {
		if _, session, err := f.plain(t.Context(), []byte(message)); want.user != "" {
			wantSession(t, session, err, want.user)
		} else {
			wantRejection(t, session, err, want.message, "")
		}
	}
	f.apply(stored(scramSHA512, "alice", "new"))
	_, session, err := f.plain(t.Context(), []byte("\x00alice\x00secret"))
	wantRejection(t, session, err, invalidPassword, "wrong password")
}

func TestExhaustedDerivationsDelayStrangersButNotKnownPasswords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, stored(scramSHA256, "alice", "secret"))
		login := func(ctx context.Context, password string) (*wire.Session, error) {
			_, session, err := f.plain(ctx, []byte("\x00alice\x00"+password))
			return session, err
		}
		session, err := login(t.Context(), "secret")
		wantSession(t, session, err, "alice")
		began := time.Now()
		f.derivations.AllowN(began, iterationsPerSecond-access.MinSCRAMIterations)

		short, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := login(short, "guess"); err == nil || errors.As(err, new(*wire.SASLError)) {
			t.Fatalf("got %v, want an error that clients retry", err)
		}
		session, err = login(short, "secret")
		wantSession(t, session, err, "alice")
		session, err = login(t.Context(), "guess")
		wantRejection(t, session, err, invalidPassword, "wrong password")
		if waited := time.Since(began).Round(time.Millisecond); waited != 20*time.Millisecond {
			t.Fatalf("a derivation waited for %v of virtual time", waited)
		}
	})
}

// FuzzPlain checks that only the right password authenticates, and that errors do not quote the message.
func FuzzPlain(f *testing.F) {
	for _, seed := range []string{"\x00alice\x00secret", "alice\x00alice\x00hunter2", "\x00hunter2\x00alice", "hunter2", "\x00\x00\x00\x00"} {
		f.Add(seed)
	}
	alice := &credential{Name: "alice", Mechanism: scramSHA256.code, Salt: []byte("salt"), Iterations: 1}
	client, _ := scramSHA256.hash.NewClientUnprepped("alice", "secret", "")
	keys, _ := client.GetStoredCredentialsWithError(keyFactors(alice))
	alice.StoredKey = keys.StoredKey
	fixture := newFixture(f, alice)
	fixture.derivations.SetLimit(rate.Inf)
	f.Fuzz(func(t *testing.T, message string) {
		_, session, err := fixture.plain(t.Context(), []byte(message))
		valid := strings.TrimPrefix(message, "alice") == "\x00alice\x00secret"
		if (session != nil) != valid || (err == nil) != valid || err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Fatalf("got %+v, %v", session, err)
		}
	})
}
