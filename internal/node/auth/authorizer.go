package auth

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/audit"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// AuthorizerOptions configure an Authorizer.
type AuthorizerOptions struct {
	// Audit reports the denials of clients' requests without enforcing them.
	Audit bool
	// SuperUsers are principals, such as User:admin, that ACLs do not restrict.
	SuperUsers []string
	// Committed returns the node's newest committed metadata. A broker serves no client before that includes its own
	// registration, and therefore every ACL change that preceded its start.
	Committed func() *metadata.Image
	// Decided returns the active controller's metadata, by which forwarded requests are authorized.
	Decided func() *metadata.Image
	// Trail records the denials.
	Trail *audit.Trail
}

// Authorizer implements wire.AccessAuthorizer. A check that allows takes no lock.
type Authorizer struct {
	audit              bool
	superUsers         map[wire.Principal]bool
	committed, decided func() *metadata.Image
	trail              *audit.Trail
	denials            *prometheus.CounterVec
}

// NewAuthorizer returns an Authorizer.
func NewAuthorizer(o AuthorizerOptions) *Authorizer {
	a := &Authorizer{
		audit: o.Audit, superUsers: map[wire.Principal]bool{}, committed: o.Committed, decided: o.Decided,
		trail: o.Trail, denials: newDenialCounter(o.Audit),
	}
	for _, text := range o.SuperUsers {
		kind, name, _ := strings.Cut(text, ":")
		a.superUsers[wire.Principal{Type: kind, Name: name}] = true
	}
	return a
}

// Authorize decides for a client whose address is unknown.
func (a *Authorizer) Authorize(principal wire.Principal, op wire.Operation, on wire.Resource) bool {
	return a.AuthorizeAccess(wire.Access{Principal: principal, Listener: wire.External, Key: -1, Operation: op, Resource: on})
}

// AuthorizeAccess decides one check of a request.
func (a *Authorizer) AuthorizeAccess(attempt wire.Access) bool {
	client := attempt.Principal.Type == identity.UserType
	verdict := access.NotAllowed
	switch fromPeer := attempt.Listener == wire.Controller || attempt.Listener == wire.Internal; {
	case fromPeer && peerMay(&attempt), client && a.superUsers[attempt.Principal]:
		return true
	case client:
		if verdict = a.checkACLs(&attempt); verdict == access.Allowed {
			return true
		}
	}
	waived := a.audit && client
	if attempt.Purpose == wire.Require {
		a.report(&attempt, verdict, waived)
	}
	return waived && attempt.Purpose != wire.Shortcut
}

func (a *Authorizer) report(attempt *wire.Access, verdict access.Verdict, waived bool) {
	a.denials.WithLabelValues(mode(waived), kmsg.ACLResourceType(attempt.Resource.Type).String()).Inc()
	reason := "no ACL allows it"
	if verdict == access.Denied {
		reason = "an ACL denies it"
	}
	a.trail.Denied(attempt, reason, waived)
}

func (a *Authorizer) checkACLs(attempt *wire.Access) access.Verdict {
	image := a.committed
	if attempt.Forwarded {
		image = a.decided
	}
	caller := access.Caller{PrincipalType: attempt.Principal.Type, PrincipalName: attempt.Principal.Name, Host: attempt.Host}
	current, kind := image(), kmsg.ACLResourceType(attempt.Resource.Type)
	rules := access.RulesFor(current, caller, kind)
	if len(attempt.Groups) > 0 {
		rules = rules.WithGroups(current, attempt.Groups, attempt.Host, kind)
	}
	if attempt.AnyResource {
		return rules.CheckAny(kmsg.ACLOperation(attempt.Operation))
	}
	return rules.Check(kmsg.ACLOperation(attempt.Operation), attempt.Resource.Name)
}

// peerMay holds the permissions on the peer listeners. They do not depend on ACLs, which the quorum must run to load. The
// router has already limited each kind of peer to its APIs.
func peerMay(attempt *wire.Access) bool {
	switch attempt.Principal.Type {
	case identity.NodeType, identity.OperatorType:
		return true
	case identity.ViewerType:
		switch kmsg.Key(attempt.Key) {
		case kmsg.Fetch, kmsg.FetchSnapshot:
			return attempt.Operation == wire.OpClusterAction
		case kmsg.DescribeCluster, kmsg.DescribeProducers: // Kafka asks for Alter and Read, although they change nothing
			return true
		}
		return attempt.Operation == wire.OpDescribe || attempt.Operation == wire.OpDescribeConfigs
	}
	// A plaintext peer, which exists only until mutual TLS is required. In an Envelope, the same principal is a client.
	return attempt.Principal == wire.Anonymous && !attempt.Forwarded
}
