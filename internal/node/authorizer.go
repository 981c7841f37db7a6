package node

import (
	"fmt"

	"github.com/highwater-io/highwater/internal/node/auth"
)

// openAuthorizer replaces the authorizer that allows everything, if authorization is on. The quorum is open.
func (n *Node) openAuthorizer() error {
	mode := n.cfg.Security.Authorization
	switch mode {
	case "", AuthorizationOff:
		return nil
	case AuthorizationAudit, AuthorizationEnforce:
	default:
		return fmt.Errorf("--authorization=%q is unknown; use off, audit or enforce", mode)
	}
	authorizer := auth.NewAuthorizer(auth.AuthorizerOptions{
		Audit: mode == AuthorizationAudit, SuperUsers: n.cfg.Security.SuperUsers,
		Committed: n.quorum.CommittedImage, Decided: n.quorum.DecidedImage, Logger: n.logger, Now: n.clock.Now,
	})
	n.metrics.registry.MustRegister(authorizer.Collectors()...)
	n.authorizer = authorizer
	return nil
}
