package auth

import (
	"context"
	"errors"
	"regexp"
	"strings"

	"github.com/highwater-io/highwater/internal/wire"
)

// invalidToken is the error challenge of RFC 7628, section 3.2.2. Kafka repeats it as the message of the rejection.
const invalidToken = `{"status":"invalid_token"}`

// oauthBearer verifies the ServiceAccount token in an initial client response.
func (a *Authenticator) oauthBearer(_ context.Context, message []byte) ([]byte, *wire.Session, error) {
	return exchangeToken(message, a.verifyToken)
}

// exchangeToken passes the token in an initial client response to verify.
func exchangeToken(message []byte, verify func(token string) (*wire.Session, error)) ([]byte, *wire.Session, error) {
	authorizationID, token, err := parseOAuthBearer(string(message))
	if err != nil {
		return nil, nil, &wire.SASLError{Cause: err}
	}
	session, err := verify(token)
	if errors.Is(err, errProviderUnavailable) { // The token may be valid, and clients do not retry after a rejection.
		return nil, nil, err
	}
	if err != nil {
		return []byte(invalidToken), nil, &wire.SASLError{Message: invalidToken, Cause: err}
	}
	if authorizationID != "" && authorizationID != session.Principal.Name {
		return nil, nil, reject("Authentication failed: Client requested an authorization id that is different from the token's principal name",
			"the authorization id differs from the token's subject %q", session.Principal.Name)
	}
	return nil, session, nil
}

// The grammar of RFC 7628, section 3.1. A key may be any printable text, because some clients do not restrict the names
// of extensions to letters.
var (
	gs2Header   = regexp.MustCompile(`^[ny],(?:a=((?:[^\x00=,]|=2C|=3D)*))?,$`)
	keyValue    = regexp.MustCompile(`^([!-<>-~]+)=([ -~\t\r\n]*)$`)
	bearerToken = regexp.MustCompile(`^(?i:bearer) +([A-Za-z0-9._~+/-]+=*)[ \t\r\n]*$`) // a token file may end with a newline
	saslName    = strings.NewReplacer("=2C", ",", "=3D", "=")
)

// parseOAuthBearer splits an initial client response. It ignores extensions (KIP-342), as Kafka does by default.
func parseOAuthBearer(message string) (authorizationID, token string, err error) {
	message, terminated := strings.CutSuffix(message, "\x01\x01")
	fields := strings.Split(message, "\x01")
	header := gs2Header.FindStringSubmatch(fields[0])
	if !terminated || header == nil {
		return "", "", errors.New("the OAUTHBEARER message is malformed")
	}
	for _, field := range fields[1:] {
		pair := keyValue.FindStringSubmatch(field)
		if pair == nil {
			return "", "", errors.New("the OAUTHBEARER message has a malformed extension")
		}
		if pair[1] != "auth" {
			continue
		}
		bearer := bearerToken.FindStringSubmatch(pair[2])
		if bearer == nil || token != "" {
			return "", "", errors.New("the OAUTHBEARER message must have exactly 1 auth value, of the form Bearer TOKEN")
		}
		token = bearer[1]
	}
	if token == "" {
		return "", "", errors.New("the OAUTHBEARER message has no auth value")
	}
	return saslName.Replace(header[1]), token, nil
}
