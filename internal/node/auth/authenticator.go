package auth

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// AuthenticatorOptions configure an Authenticator.
type AuthenticatorOptions struct {
	// Scope is the ReplicaSet for which tokens must have been issued.
	Scope identity.Scope
	// Now is the wall clock.
	Now func() time.Time
	// Revalidate is called after each change that can end a session. It must not block.
	Revalidate func()
}

// Authenticator verifies the credentials of a broker's clients. It is safe for concurrent use.
type Authenticator struct {
	options     AuthenticatorOptions
	image       atomic.Pointer[metadata.Image]
	passwords   atomic.Pointer[passwords]
	keys        atomic.Pointer[keySet]        // nil rejects all tokens
	roster      atomic.Pointer[access.Roster] // nil admits all principals
	later       atomic.Pointer[laterAccess]   // nil limits no principal
	derivations *rate.Limiter

	// oldLogins maps a user to the time of its last login with a previous password.
	oldLogins sync.Map
	// overlapsCheckedMs is the time of the last call of CheckOverlaps.
	overlapsCheckedMs int64
}

// NewAuthenticator returns an Authenticator that knows no credential until it receives metadata.
func NewAuthenticator(options AuthenticatorOptions) *Authenticator {
	a := &Authenticator{options: options, derivations: rate.NewLimiter(iterationsPerSecond, iterationsPerSecond)}
	a.image.Store(metadata.Empty())
	a.passwords.Store(newPasswords(metadata.Empty()))
	return a
}

// MetadataChanged applies a new image. It takes constant time unless an ACL or a SCRAM credential changed. Calls must
// not overlap.
func (a *Authenticator) MetadataChanged(_ *metadata.Delta, image *metadata.Image) {
	previous := a.image.Swap(image)
	samePasswords := image.SameScramCredentials(previous)
	if !samePasswords {
		a.passwords.Store(newPasswords(image))
	}
	if !samePasswords || !image.SameACLs(previous) {
		a.options.Revalidate()
	}
}

// Mechanisms returns the SASL mechanisms with the given names.
func (a *Authenticator) Mechanisms(names []string) ([]wire.SASLMechanism, error) {
	known := map[string]func() wire.SASLExchange{
		"SCRAM-SHA-256": func() wire.SASLExchange { return a.beginSCRAM(scramSHA256) },
		"SCRAM-SHA-512": func() wire.SASLExchange { return a.beginSCRAM(scramSHA512) },
		"PLAIN":         func() wire.SASLExchange { return a.plain },
		"OAUTHBEARER":   func() wire.SASLExchange { return a.oauthBearer },
	}
	var mechanisms []wire.SASLMechanism
	for _, name := range names {
		if known[name] == nil {
			return nil, fmt.Errorf("unknown SASL mechanism %q", name)
		}
		mechanisms = append(mechanisms, wire.SASLMechanism{Name: name, Begin: known[name]})
	}
	return mechanisms, nil
}

func user(name string) wire.Principal { return wire.Principal{Type: identity.UserType, Name: name} }

// reject returns a rejection whose cause only the log shows. An empty message selects Kafka's default.
func reject(message, cause string, args ...any) error {
	return &wire.SASLError{Message: message, Cause: fmt.Errorf(cause, args...)}
}
