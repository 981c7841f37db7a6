package authz

import (
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/kafka/acl"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Options configure an Authorizer.
type Options struct {
	// Audit reports the denials of clients' requests without enforcing them.
	Audit bool
	// SuperUsers are principals, such as User:admin, that ACLs do not restrict.
	SuperUsers []string
	// Committed returns the node's newest committed metadata. A broker serves no client before that includes its own
	// registration, and therefore every ACL change that preceded its start.
	Committed func() *metadata.Image
	// Decided returns the active controller's metadata, by which forwarded requests are authorized.
	Decided func() *metadata.Image
	Logger  *slog.Logger
	Now     func() ident.Instant
}

// Authorizer implements wire.AccessAuthorizer. A check that allows takes no lock.
type Authorizer struct {
	audit              bool
	superUsers         map[wire.Principal]bool
	committed, decided func() *metadata.Image
	denials            *denials
}

// New returns an Authorizer.
func New(o Options) *Authorizer {
	a := &Authorizer{audit: o.Audit, superUsers: map[wire.Principal]bool{}, committed: o.Committed, decided: o.Decided, denials: newDenials(o)}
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
func (a *Authorizer) AuthorizeAccess(access wire.Access) bool {
	client := access.Principal.Type == identity.UserType
	verdict := acl.NotAllowed
	switch fromPeer := access.Listener == wire.Controller || access.Listener == wire.Internal; {
	case fromPeer && peerMay(&access), client && a.superUsers[access.Principal]:
		return true
	case client:
		if verdict = a.checkACLs(&access); verdict == acl.Allowed {
			return true
		}
	}
	waived := a.audit && client
	if access.Purpose == wire.Require {
		a.denials.report(&access, verdict, waived)
	}
	return waived && access.Purpose != wire.Shortcut
}

func (a *Authorizer) checkACLs(access *wire.Access) acl.Verdict {
	image := a.committed
	if access.Forwarded {
		image = a.decided
	}
	caller := acl.Caller{PrincipalType: access.Principal.Type, PrincipalName: access.Principal.Name, Host: access.Host}
	rules := acl.RulesFor(image(), caller, kmsg.ACLResourceType(access.Resource.Type))
	if access.AnyResource {
		return rules.CheckAny(kmsg.ACLOperation(access.Operation))
	}
	return rules.Check(kmsg.ACLOperation(access.Operation), access.Resource.Name)
}

// peerMay holds the permissions on the peer listeners. They do not depend on ACLs, which the quorum must run to load. The
// router has already limited each kind of peer to its APIs.
func peerMay(access *wire.Access) bool {
	switch access.Principal.Type {
	case identity.NodeType, identity.OperatorType:
		return true
	case identity.ViewerType:
		switch kmsg.Key(access.Key) {
		case kmsg.Fetch, kmsg.FetchSnapshot:
			return access.Operation == wire.OpClusterAction
		case kmsg.DescribeCluster, kmsg.DescribeProducers: // Kafka asks for Alter and Read, although they change nothing
			return true
		}
		return access.Operation == wire.OpDescribe || access.Operation == wire.OpDescribeConfigs
	}
	// A plaintext peer, which exists only until mutual TLS is required. In an Envelope, the same principal is a client.
	return access.Principal == wire.Anonymous && !access.Forwarded
}
