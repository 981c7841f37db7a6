package auth

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/xdg-go/scram"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

const otherAuthorizationID = "Authentication failed: Client requested an authorization id that is different from username"

// scramExchange is one SCRAM conversation (RFC 5802). As in Kafka, names and passwords are not normalized by SASLprep,
// and channel binding is not offered.
type scramExchange struct {
	authenticator *Authenticator
	mechanism     scramMechanism
	serverNonce   string

	// Set by the first message.
	conversation             *scram.ServerConversation
	credential               *credential
	exists                   bool
	clientFirst, serverFirst string
}

func (a *Authenticator) beginSCRAM(m scramMechanism) wire.SASLExchange {
	return (&scramExchange{authenticator: a, mechanism: m, serverNonce: rand.Text()}).step
}

func (e *scramExchange) step(_ context.Context, token []byte) ([]byte, *wire.Session, error) {
	if e.conversation == nil {
		err := e.first(string(token))
		if err != nil {
			return nil, nil, err
		}
		return []byte(e.serverFirst), nil, nil
	}
	serverFinal, valid := e.final(string(token))
	if passwords := access.ValidPasswords(e.credential, e.authenticator.options.Now()); !valid && len(passwords) > 1 {
		// The previous password has the same salt, so a conversation for it has sent the same challenge.
		e.credential = passwords[1]
		if err := e.first(e.clientFirst); err != nil {
			return nil, nil, err
		}
		serverFinal, valid = e.final(string(token))
	}
	if !valid || !e.exists {
		return nil, nil, wrongPassword("", e.credential, e.exists)
	}
	return []byte(serverFinal), e.authenticator.passwordSession(e.credential), nil
}

func (e *scramExchange) first(message string) error {
	server, err := e.mechanism.hash.NewServer(func(name string) (scram.StoredCredentials, error) {
		if e.credential == nil {
			e.credential, e.exists = e.authenticator.passwords.Load().lookup(e.mechanism, name)
		}
		return scram.StoredCredentials{KeyFactors: keyFactors(e.credential), StoredKey: e.credential.StoredKey, ServerKey: e.credential.ServerKey}, nil
	})
	if err != nil {
		return err
	}
	e.clientFirst, e.conversation = message, server.WithNonceGenerator(func() string { return e.serverNonce }).NewConversation()
	if e.serverFirst, err = e.conversation.Step(message); err != nil {
		return reject("", "the first SCRAM message is malformed or requires channel binding") // err quotes the message
	}
	if id := e.conversation.AuthzID(); id != "" && id != e.conversation.Username() {
		return reject(otherAuthorizationID, "the authorization id differs from the user name")
	}
	if slices.Contains(strings.Split(message, ","), "tokenauth=true") {
		return reject("", "delegation tokens are not supported")
	}
	return nil
}

func (e *scramExchange) final(message string) (serverFinal string, valid bool) {
	if serverFinal, valid = e.finalWithRepeatedNonce(message); valid {
		return serverFinal, true
	}
	serverFinal, err := e.conversation.Step(message)
	return serverFinal, err == nil && e.conversation.Valid()
}

// finalWithRepeatedNonce verifies the final message of librdkafka before 2.6.1, which puts its own nonce in front of
// the combined one. Kafka 3 accepts that, and the library does not. The proof still covers the server's nonce, so it
// cannot be replayed.
func (e *scramExchange) finalWithRepeatedNonce(message string) (serverFinal string, valid bool) {
	bare, ok := strings.CutPrefix(e.clientFirst, "n,,")
	if !ok {
		return "", false
	}
	clientNonce := strings.TrimPrefix(strings.Split(bare, ",")[1], "r=") // the library has checked the first message
	withoutProof := "c=biws,r=" + clientNonce + clientNonce + e.serverNonce
	encoded, ok := strings.CutPrefix(message, withoutProof+",p=")
	if !ok {
		return "", false
	}
	sign := func(key []byte) []byte {
		mac := hmac.New(e.mechanism.hash, key)
		mac.Write([]byte(bare + "," + e.serverFirst + "," + withoutProof))
		return mac.Sum(nil)
	}
	storedKey := e.mechanism.hash()
	clientKey, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || len(clientKey) != storedKey.Size() {
		return "", false
	}
	subtle.XORBytes(clientKey, clientKey, sign(e.credential.StoredKey))
	storedKey.Write(clientKey)
	if !hmac.Equal(storedKey.Sum(nil), e.credential.StoredKey) {
		return "", false
	}
	return "v=" + base64.StdEncoding.EncodeToString(sign(e.credential.ServerKey)), true
}

func keyFactors(c *credential) scram.KeyFactors {
	return scram.KeyFactors{Salt: string(c.Salt), Iters: int(c.Iterations)}
}
