package access

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"hash"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// The mechanisms, by their codes in requests and metadata records.
const (
	SHA256 int8 = 1
	SHA512 int8 = 2
)

// Limits of credentials. The range of iterations is Kafka's.
const (
	MinSCRAMIterations = 4096
	MaxSCRAMIterations = 16384
	MaxUserNameBytes   = 255
	MaxSaltBytes       = 128
	// MaxCredentials is per cluster. A user with both mechanisms counts twice.
	MaxCredentials = 20_000
)

// ErrUnknownMechanism reports a mechanism other than SHA256 and SHA512.
var ErrUnknownMechanism = errors.New("unknown SCRAM mechanism; use SCRAM-SHA-256 (1) or SCRAM-SHA-512 (2)")

var hashes = map[int8]func() hash.Hash{SHA256: sha256.New, SHA512: sha512.New}

// CheckCredentialKey validates the user name and mechanism that identify a credential.
func CheckCredentialKey(user string, mechanism int8) error {
	switch {
	case user == "":
		return errors.New("the user name must not be empty")
	case hashes[mechanism] == nil:
		return ErrUnknownMechanism
	}
	return nil
}

// DeriveCredential validates an upsertion and returns its record. The record shares no bytes with the upsertion, and holds only the keys
// that a server needs (RFC 5802, section 3). No error contains the salt or the salted password.
func DeriveCredential(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) (*metadata.UserScramCredentialRecord, error) {
	if err := CheckCredentialKey(u.Name, u.Mechanism); err != nil {
		return nil, err
	}
	newHash := hashes[u.Mechanism]
	stored := newHash()
	switch {
	case len(u.Name) > MaxUserNameBytes || !utf8.ValidString(u.Name):
		return nil, fmt.Errorf("the user name must be UTF-8 text of at most %d bytes", MaxUserNameBytes)
	case u.Iterations < MinSCRAMIterations || u.Iterations > MaxSCRAMIterations:
		return nil, fmt.Errorf("the iteration count is %d; use %d to %d", u.Iterations, MinSCRAMIterations, MaxSCRAMIterations)
	case len(u.Salt) == 0 || len(u.Salt) > MaxSaltBytes:
		return nil, fmt.Errorf("the salt has %d bytes; use 1 to %d", len(u.Salt), MaxSaltBytes)
	case len(u.SaltedPassword) != stored.Size():
		return nil, fmt.Errorf("the salted password has %d bytes, so no password can match it; this mechanism's has %d", len(u.SaltedPassword), stored.Size())
	}
	key := func(label string) []byte {
		mac := hmac.New(newHash, u.SaltedPassword)
		mac.Write([]byte(label))
		return mac.Sum(nil)
	}
	stored.Write(key("Client Key"))
	return &metadata.UserScramCredentialRecord{
		Name: u.Name, Mechanism: u.Mechanism, Iterations: u.Iterations,
		Salt: bytes.Clone(u.Salt), StoredKey: stored.Sum(nil), ServerKey: key("Server Key"),
	}, nil
}

// AcceptableCredential reports whether a stored credential is one that Derive could have returned.
func AcceptableCredential(r *metadata.UserScramCredentialRecord) bool {
	_, err := DeriveCredential(&kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		Name: r.Name, Mechanism: r.Mechanism, Iterations: r.Iterations, Salt: r.Salt,
		SaltedPassword: r.StoredKey, // It has the same size.
	})
	return err == nil && len(r.ServerKey) == len(r.StoredKey)
}
