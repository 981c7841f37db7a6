package auth

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// LoadRoster applies the access.Roster in a file. A missing file withdraws the roster, and an unreadable one changes nothing.
// Calls must not overlap.
func (a *Authenticator) LoadRoster(path string) error {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		text, err = os.ReadFile(path) // The kubelet may have replaced the volume's directory during the lookup.
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		a.roster.Store(nil)
		return nil
	case err != nil:
		return fmt.Errorf("read the list of Users: %w", err)
	}
	roster := access.ParseRoster(string(text))
	if previous := a.roster.Swap(&roster); previous == nil || !maps.Equal(*previous, roster) {
		a.options.Revalidate()
	}
	return nil
}

// RequireRoster returns a session that also ends while the roster or LimitTo does not admit its principal or a group.
// The server closes such a connection instead of rejecting its credentials, so the clients of a User that is about to be
// applied retry.
func (a *Authenticator) RequireRoster(session wire.Session) wire.Session {
	check, principals := session.Check, []string{session.Principal.String()}
	for _, group := range session.Groups {
		principals = append(principals, access.GroupPrefix+group)
	}
	session.Check = func() error {
		for _, principal := range principals {
			// The roster is read first: it is withdrawn only after the revocations that replace it.
			if roster := a.roster.Load(); roster != nil && !roster.Admits(a.image.Load(), principal) {
				return fmt.Errorf("%s belongs to a User that does not exist or has changed; apply that User, and wait until it is Ready", principal)
			}
			if err := a.later.Load().check(a.image.Load(), principal); err != nil {
				return err
			}
		}
		if check == nil {
			return nil
		}
		return check()
	}
	return session
}

// RequireRosterOf applies RequireRoster to the sessions of a mechanism.
func (a *Authenticator) RequireRosterOf(mechanism wire.SASLMechanism) wire.SASLMechanism {
	return wire.SASLMechanism{Name: mechanism.Name, Begin: func() wire.SASLExchange {
		exchange := mechanism.Begin()
		return func(ctx context.Context, token []byte) ([]byte, *wire.Session, error) {
			response, session, err := exchange(ctx, token)
			if session != nil {
				session = new(a.RequireRoster(*session))
			}
			return response, session, err
		}
	}}
}
