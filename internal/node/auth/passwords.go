package auth

import (
	"bytes"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/xdg-go/scram"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

type scramMechanism struct {
	code int8
	hash scram.HashGeneratorFcn
}

var (
	scramSHA256 = scramMechanism{access.SHA256, scram.SHA256}
	scramSHA512 = scramMechanism{access.SHA512, scram.SHA512}
)

type credential = metadata.UserScramCredentialRecord

// passwords is one version of the SCRAM credentials.
type passwords struct {
	image *metadata.Image
	// models has a real credential for each mechanism that is in use. See decoy.
	models map[int8]*credential
	// overlapping has the credentials that have a previous password.
	overlapping []*credential

	// verified maps a passwordID to the digest, under digestKey, of the password once PLAIN has succeeded with it.
	verified  sync.Map
	digestKey []byte
}

// passwordID identifies one of a user's passwords.
type passwordID struct{ user, storedKey string }

func idOf(c *credential) passwordID { return passwordID{c.Name, string(c.StoredKey)} }

func newPasswords(image *metadata.Image) *passwords {
	p := &passwords{image: image, models: map[int8]*credential{}, digestKey: []byte(rand.Text())}
	for c := range image.ScramCredentials() {
		if p.models[c.Mechanism] == nil {
			p.models[c.Mechanism] = c
		}
		if access.Overlaps(c) {
			p.overlapping = append(p.overlapping, c)
		}
	}
	return p
}

// lookup returns a user's credential, or a decoy and false.
func (p *passwords) lookup(m scramMechanism, name string) (*credential, bool) {
	decoy := p.decoy(m, name) // for existing users too, so that both take the same time
	if c, ok := p.image.ScramCredential(m.code, name); ok {
		return c, true
	}
	return decoy, false
}

// decoy returns a credential that no password matches, so that an unknown user fails in the same way as a wrong
// password. It has the iteration count and salt length of a real one, from whose secret key the salt is derived: all
// brokers then present the same salt for a name, also after a restart.
func (p *passwords) decoy(m scramMechanism, name string) *credential {
	model := p.models[m.code]
	if model == nil {
		model = &credential{Salt: make([]byte, 32), ServerKey: p.digestKey, Iterations: access.MinSCRAMIterations}
	}
	salt, _ := hkdf.Key(sha256.New, model.ServerKey, nil, name, min(len(model.Salt), access.MaxSaltBytes)) // fails only for larger sizes
	noKey := make([]byte, m.hash().Size())
	return &credential{Name: name, Mechanism: m.code, Salt: salt, Iterations: model.Iterations, StoredKey: noKey, ServerKey: noKey}
}

// mechanismFor returns the mechanism whose credential PLAIN checks: the strongest that the user has.
func (p *passwords) mechanismFor(name string) scramMechanism {
	_, has512 := p.image.ScramCredential(access.SHA512, name)
	_, has256 := p.image.ScramCredential(access.SHA256, name)
	if has512 || !has256 && p.models[access.SHA512] != nil {
		return scramSHA512
	}
	return scramSHA256
}

var errPasswordChanged = errors.New("the SCRAM credential was deleted or replaced, or the overlap of its rotation has ended")

// passwordSession returns a session that lasts while its password is valid, as the current or the previous one.
func (a *Authenticator) passwordSession(used *credential) *wire.Session {
	// Loading a snapshot replaces a record with an equal one.
	isUsed := func(c *credential) bool { return bytes.Equal(c.StoredKey, used.StoredKey) }
	session := &wire.Session{
		Principal: user(used.Name),
		Check: func() error {
			current, ok := a.image.Load().ScramCredential(used.Mechanism, used.Name)
			if !ok || !slices.ContainsFunc(access.ValidPasswords(current, a.options.Now()), isUsed) {
				return errPasswordChanged
			}
			return nil
		},
		OldPassword: func() bool {
			current, ok := a.image.Load().ScramCredential(used.Mechanism, used.Name)
			return ok && !isUsed(current)
		},
	}
	if session.OldPassword() {
		a.oldLogins.Store(used.Name, a.options.Now())
	}
	return session
}

// wrongPassword describes a failed proof. It omits an unknown name, which could be a misplaced password.
func wrongPassword(message string, c *credential, exists bool) error {
	if !exists {
		return reject(message, "the user has no credential for this mechanism")
	}
	return &wire.SASLError{Message: message, Cause: fmt.Errorf("wrong password for user %q", c.Name), Principal: user(c.Name)}
}
