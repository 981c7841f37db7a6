package user

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/utils/lru"

	"github.com/highwater-io/highwater/internal/textfile"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// maxPasswordBytes keeps a password within a line of kcat's configuration file.
const maxPasswordBytes = 256

// mechanisms are those for which a password is stored.
var mechanisms = []int8{access.SHA256, access.SHA512}

// checkPassword accepts the passwords that all clients send unchanged: some normalize Unicode, and some trim spaces. Its
// errors do not contain the password.
func checkPassword(password string) error {
	switch {
	case password == "":
		return errors.New("it is missing or empty")
	case string(textfile.Decode([]byte(password))) != password:
		return errors.New("it is in UTF-16 or starts with a byte order mark; save the file as ASCII")
	case strings.HasSuffix(password, "\n"), strings.HasSuffix(password, "\r"):
		return errors.New("it ends with a line break; write it with printf or echo -n")
	case len(password) > maxPasswordBytes:
		return fmt.Errorf("it has more than %d bytes", maxPasswordBytes)
	case strings.ContainsFunc(password, func(r rune) bool { return r < ' ' || r > '~' }), strings.TrimSpace(password) != password:
		return errors.New("it must consist of printable ASCII characters, and neither start nor end with a space")
	}
	return nil
}

// salted computes SaltedPassword of RFC 5802.
func salted(name, password string, mechanism int8, salt []byte, iterations int32) (kmsg.AlterUserSCRAMCredentialsRequestUpsertion, error) {
	newHash := sha256.New
	if mechanism == access.SHA512 {
		newHash = sha512.New
	}
	key, err := pbkdf2.Key(newHash, password, salt, int(iterations), newHash().Size())
	return kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: name, Mechanism: mechanism, Iterations: iterations, Salt: salt, SaltedPassword: key}, err
}

// derivations remembers which passwords match which credentials, because a comparison takes milliseconds. It is safe for
// concurrent use.
type derivations struct{ matches *lru.Cache }

func newDerivations() derivations { return derivations{lru.New(4 * access.MaxCredentials)} }

func matchKey(credential *metadata.UserScramCredentialRecord, password string) [sha256.Size]byte {
	return sha256.Sum256(append(metadata.Encode(nil, credential), password...))
}

// newCredential remembers that its result matches the password, so that verifying the stored one needs no second derivation.
func (d derivations) newCredential(name, password string, mechanism int8) (kmsg.AlterUserSCRAMCredentialsRequestUpsertion, error) {
	upsertion, err := salted(name, password, mechanism, []byte(rand.Text()), access.MinSCRAMIterations)
	if credential, invalid := access.DeriveCredential(&upsertion); invalid == nil { // The controller reports the cause.
		d.matches.Add(matchKey(credential, password), true)
	}
	return upsertion, err
}

// verifier compares with the stored salt and iteration count, so a credential that kafka-configs derived from the same
// password matches. It returns nil for an unknown password.
func (d derivations) verifier(password string) verifier {
	if password == "" {
		return nil
	}
	return func(have *metadata.UserScramCredentialRecord) bool {
		key := matchKey(have, password)
		if match, known := d.matches.Get(key); known {
			return match.(bool)
		}
		match := derivedFrom(have, password)
		d.matches.Add(key, match)
		return match
	}
}

func derivedFrom(have *metadata.UserScramCredentialRecord, password string) bool {
	if have.Iterations > access.MaxSCRAMIterations {
		return false
	}
	upsertion, err := salted(have.Name, password, have.Mechanism, have.Salt, have.Iterations)
	if err != nil {
		return false
	}
	want, err := access.DeriveCredential(&upsertion)
	return err == nil && hmac.Equal(want.StoredKey, have.StoredKey) && hmac.Equal(want.ServerKey, have.ServerKey)
}
