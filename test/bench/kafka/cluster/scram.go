package cluster

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha512"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/xdg-go/scram"

	"github.com/highwater-io/highwater/pkg/kafka/access"
)

const mechanism = "SCRAM-SHA-512"

// user is a sasl.Mechanism that salts its password once. That of franz-go salts it for each connection, which takes
// milliseconds from the cores that the servers share.
type user struct {
	name, password string
	credential     kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	client         *scram.Client
}

func newUser(name string) (user, error) { return userWith(name, rand.Text()) }

// userWith returns a user whose credential has the operator's number of iterations, which is also Kafka's default.
func userWith(name, password string) (user, error) {
	salt := []byte(rand.Text())
	salted, saltErr := pbkdf2.Key(sha512.New, password, salt, access.MinSCRAMIterations, sha512.Size)
	client, clientErr := scram.SHA512.NewClient(name, password, "")
	credential := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		Name: name, Mechanism: access.SHA512, Iterations: access.MinSCRAMIterations, Salt: salt, SaltedPassword: salted,
	}
	return user{name, password, credential, client}, errors.Join(saltErr, clientErr)
}

func (user) Name() string { return mechanism }

func (u user) Authenticate(context.Context, string) (sasl.Session, []byte, error) {
	conversation := u.client.NewConversation()
	first, err := conversation.Step("")
	return scramSession{conversation}, []byte(first), err
}

type scramSession struct{ *scram.ClientConversation }

func (s scramSession) Challenge(challenge []byte) (done bool, _ []byte, _ error) {
	response, err := s.Step(string(challenge))
	return s.Done(), []byte(response), err
}
