package wire

import (
	"context"
	"fmt"
)

// SASLMechanism is the server side of a SASL mechanism.
type SASLMechanism struct {
	// Name is what a client selects in SaslHandshake, such as SCRAM-SHA-512.
	Name string
	// Begin starts one authentication or re-authentication. It is called concurrently.
	Begin func() SASLExchange
}

// SASLExchange processes the next token of a client and returns the token to respond with. It is called until it
// returns a session or an error, and must not retain the token.
//
// A *SASLError rejects the credentials, which clients do not retry. If it comes with a response, the client receives
// that first and the rejection after its next token, as RFC 7628 requires. Any other error closes the connection
// without a response, and clients retry.
type SASLExchange func(ctx context.Context, token []byte) (response []byte, session *Session, err error)

// SASLError is the rejection of a client's credentials.
type SASLError struct {
	// Message is sent to the client. It defaults to Kafka's text for invalid credentials.
	Message string
	// Cause is only logged. It must not contain a secret.
	Cause error
	// Principal is only logged. It is set if the client has named a user that exists.
	Principal Principal
}

func (e *SASLError) Error() string { return fmt.Sprintf("SASL authentication failed: %v", e.Cause) }

// Unwrap returns the cause.
func (e *SASLError) Unwrap() error { return e.Cause }
