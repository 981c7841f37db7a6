package auth

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestOldPasswordIsValidUntilTheEndOfItsOverlap(t *testing.T) {
	scramLogin := func(nonce func(string) string) func(*testing.T, *fixture, string) (*wire.Session, error) {
		return func(t *testing.T, f *fixture, password string) (*wire.Session, error) {
			client := clientOf("alice", password)
			client.nonce = nonce
			_, session, err := client.login(t, f)
			return session, err
		}
	}
	for name, login := range map[string]func(*testing.T, *fixture, string) (*wire.Session, error){
		"SCRAM": scramLogin(nil), "SCRAM of librdkafka before 2.6.1": scramLogin(repeatNonce),
		"PLAIN": func(t *testing.T, f *fixture, password string) (*wire.Session, error) {
			_, session, err := f.plain(t.Context(), []byte("\x00alice\x00"+password))
			return session, err
		},
	} {
		t.Run(name, func(t *testing.T) {
			old, rotated, clock, end := stored(scramSHA512, "alice", "old"), stored(scramSHA512, "alice", "new"), now, now.Add(time.Hour)
			rotated.Rotation = &metadata.ScramRotation{AtMs: now.UnixMilli(), StoredKey: old.StoredKey, ServerKey: old.ServerKey, UntilMs: end.UnixMilli()}
			f := newFixture(t, old)
			f.options.Now = func() time.Time { return clock }
			accepted := func(password string, isOld bool) *wire.Session {
				t.Helper()
				session, err := login(t, f, password)
				if wantSession(t, session, err, "alice"); session.OldPassword() != isOld {
					t.Fatalf("the password %q counts as old: %v", password, !isOld)
				}
				return session
			}
			rejected := func(password string) {
				t.Helper()
				if session, _ := login(t, f, password); session != nil {
					t.Fatalf("the password %q was accepted", password)
				}
			}

			before := accepted("old", false)
			f.apply(rotated)
			current := accepted("new", false)
			if o := f.CheckOverlaps()["alice"]; o == nil || !o.LastLogin.IsZero() || before.Check() != nil || !before.OldPassword() {
				t.Fatalf("after the rotation, the overlap is %+v, and the open session has %v", o, before.Check())
			}
			clock = end.Add(-time.Second)
			during := accepted("old", true)
			accepted("old", true) // PLAIN remembers it.
			rejected("guess")
			revalidations := f.revalidations
			if o := f.CheckOverlaps()["alice"]; !o.LastLogin.Equal(clock) || f.revalidations != revalidations {
				t.Fatalf("the last login is %v", o.LastLogin)
			}

			clock = end
			rejected("old")
			if len(f.CheckOverlaps())+len(f.CheckOverlaps()) > 0 || f.revalidations != revalidations+1 {
				t.Errorf("the expiry caused %d revalidations", f.revalidations-revalidations)
			}
			if before.Check() == nil || during.Check() == nil || current.Check() != nil {
				t.Errorf("after the overlap, the sessions have %v, %v and %v", before.Check(), during.Check(), current.Check())
			}
		})
	}
}
