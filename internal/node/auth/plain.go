package auth

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// iterationsPerSecond bounds the key derivations for PLAIN, which strangers can request, to a fraction of one core.
const iterationsPerSecond = 50 * access.MinSCRAMIterations

const invalidPassword = "Authentication failed: Invalid username or password"

// plain checks a password (RFC 4616) against the user's SCRAM credential.
func (a *Authenticator) plain(ctx context.Context, token []byte) ([]byte, *wire.Session, error) {
	name, password, err := parsePlain(string(token))
	if err != nil {
		return nil, nil, err
	}
	passwords := a.passwords.Load()
	mechanism := passwords.mechanismFor(name)
	stored, exists := passwords.lookup(mechanism, name)

	// A password that was verified before needs no derivation, so a flood of guesses does not lock its user out.
	mac := hmac.New(sha256.New, passwords.digestKey)
	mac.Write([]byte(password))
	digest := mac.Sum(nil)
	valid := access.ValidPasswords(stored, a.options.Now())
	for _, c := range valid {
		if known, ok := passwords.verified.Load(idOf(c)); ok && hmac.Equal(known.([]byte), digest) {
			return nil, a.passwordSession(c), nil
		}
	}

	if err := a.derivations.WaitN(ctx, int(stored.Iterations)); err != nil {
		return nil, nil, fmt.Errorf("too many PLAIN passwords are waiting to be checked; SCRAM has no such limit: %w", err)
	}
	client, err := mechanism.hash.NewClientUnprepped(name, password, "")
	if err != nil {
		return nil, nil, wrongPassword(invalidPassword, stored, exists)
	}
	derived, err := client.GetStoredCredentialsWithError(keyFactors(stored))
	i := slices.IndexFunc(valid, func(c *credential) bool { return hmac.Equal(derived.StoredKey, c.StoredKey) })
	if err != nil || i < 0 || !exists {
		return nil, nil, wrongPassword(invalidPassword, stored, exists)
	}
	passwords.verified.Store(idOf(valid[i]), digest)
	return nil, a.passwordSession(valid[i]), nil
}

// parsePlain splits a message. The errors have Kafka's texts.
func parsePlain(message string) (name, password string, err error) {
	fields := strings.SplitN(message, "\x00", 4)
	var problem string
	switch {
	case len(fields) != 3:
		problem = fmt.Sprintf("Invalid SASL/PLAIN response: expected 3 tokens, got %d", len(fields))
	case fields[1] == "":
		problem = "Authentication failed: username not specified"
	case fields[2] == "":
		problem = "Authentication failed: password not specified"
	case fields[0] != "" && fields[0] != fields[1]:
		problem = otherAuthorizationID
	default:
		return fields[1], fields[2], nil
	}
	return "", "", reject(problem, "%s", problem)
}
