package auth

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// fixture is an Authenticator at a fixed time whose metadata the test writes.
type fixture struct {
	*Authenticator
	t             testing.TB
	revalidations int
}

func newFixture(t testing.TB, records ...metadata.Record) *fixture {
	f := &fixture{t: t}
	f.Authenticator = NewAuthenticator(AuthenticatorOptions{Scope: mtlstest.Scope, Now: func() time.Time { return now }, Revalidate: func() { f.revalidations++ }})
	f.apply(records...)
	return f
}

func (f *fixture) apply(records ...metadata.Record) {
	delta := metadata.NewDelta(f.image.Load())
	for _, record := range records {
		if err := delta.Replay(record); err != nil {
			f.t.Fatal(err)
		}
	}
	f.MetadataChanged(delta, delta.Image(0, 0))
}

func stored(m scramMechanism, name, password string) *credential {
	c := &credential{Name: name, Mechanism: m.code, Salt: []byte("the salt of " + name), Iterations: access.MinSCRAMIterations}
	client, _ := m.hash.NewClientUnprepped(name, password, "")
	keys, _ := client.GetStoredCredentialsWithError(keyFactors(c))
	c.StoredKey, c.ServerKey = keys.StoredKey, keys.ServerKey
	return c
}

var grantID = ident.UUID{1}

func granted(principal, credential string) metadata.Record {
	acl := access.LoginGrant{Principal: principal, Credential: credential}.ACL()
	acl.ID = grantID
	return &acl
}

func wantSession(t testing.TB, session *wire.Session, err error, name string) {
	t.Helper()
	if err != nil || session == nil || session.Principal != user(name) || session.Check() != nil {
		t.Fatalf("got %+v, %v; want a valid session of %s", session, err, name)
	}
}

// wantRejection checks the message for the client, and a part of the cause for the log.
func wantRejection(t testing.TB, session *wire.Session, err error, message, cause string) {
	t.Helper()
	rejection, ok := errors.AsType[*wire.SASLError](err)
	if session != nil || !ok || rejection.Message != message || !strings.Contains(err.Error(), cause) {
		t.Fatalf("got %+v, %#v (%v); want the message %q and the cause %q", session, err, err, message, cause)
	}
}

func TestOnlyChangesOfCredentialsAndACLsRevalidate(t *testing.T) {
	f := newFixture(t)
	for _, step := range []struct {
		record metadata.Record
		want   int
	}{
		{stored(scramSHA256, "alice", "secret"), 1},
		{&metadata.TopicRecord{Name: "orders", TopicID: ident.UUID{2}}, 1},
		{&metadata.ProducerIDsRecord{NextProducerID: 1000}, 1},
		{granted("User:alice", "id"), 2},
		{&metadata.RemoveAccessControlEntryRecord{ID: grantID}, 3},
	} {
		if f.apply(step.record); f.revalidations != step.want {
			t.Fatalf("after %T: %d revalidations, want %d", step.record, f.revalidations, step.want)
		}
	}
}
