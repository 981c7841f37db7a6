package node

import (
	"fmt"

	"github.com/highwater-io/highwater/internal/node/auth"
	"github.com/highwater-io/highwater/pkg/kafka/access"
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
		Committed: n.quorum.CommittedImage, Decided: n.quorum.DecidedImage, Trail: n.trail,
	})
	n.metrics.registry.MustRegister(authorizer.Collectors()...)
	n.authorizer = authorizer
	return nil
}

// accessPolicy returns the settings of openAuthorizer, for the queries that explain its decisions.
func (n *Node) accessPolicy() access.Policy {
	policy := access.Policy{Mode: access.Disabled, SuperUsers: n.cfg.Security.SuperUsers}
	switch n.cfg.Security.Authorization {
	case AuthorizationAudit:
		policy.Mode = access.Audit
	case AuthorizationEnforce:
		policy.Mode = access.Enforce
	}
	return policy
}
