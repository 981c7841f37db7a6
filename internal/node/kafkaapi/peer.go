package kafkaapi

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
)

// PeerPrincipal returns the principal of a certificate that a peer listener has accepted.
func PeerPrincipal(id identity.Identity) (wire.Principal, error) {
	switch id.Role {
	case identity.Node:
		return wire.Principal{Type: identity.NodeType, Name: strconv.Itoa(int(id.NodeID))}, nil
	case identity.Operator:
		return wire.Principal{Type: identity.OperatorType, Name: string(id.Role)}, nil
	case identity.Viewer:
		return wire.Principal{Type: identity.ViewerType, Name: string(id.Role)}, nil
	case identity.User:
	}
	return wire.Principal{}, fmt.Errorf("%s is not a node, the operator or the viewer", id)
}

// peer is the sender of a request on the CONTROLLER or INTERNAL listener.
type peer struct {
	role identity.Role
	// id is ident.NoNode for the operator and the viewer, which is the replica id of a consumer.
	id ident.NodeID
}

func peerOf(principal wire.Principal) (peer, error) {
	switch principal.Type {
	case identity.NodeType:
		id, err := strconv.ParseUint(principal.Name, 10, 31)
		return peer{identity.Node, ident.NodeID(id)}, err
	case identity.OperatorType:
		return peer{identity.Operator, ident.NoNode}, nil
	case identity.ViewerType:
		return peer{identity.Viewer, ident.NoNode}, nil
	}
	return peer{}, errors.New("the principal has an unknown type")
}

// check applies the rule to a request. It does not restrict a User: on a peer listener that is a plaintext
// connection, which the listener rejects once it requires TLS.
func (rule peerRule) check(principal wire.Principal, body kmsg.Request) error {
	if principal.Type == identity.UserType {
		return nil
	}
	from, err := peerOf(principal)
	if err != nil {
		return err
	}
	return rule(from, body)
}

// admitPeer responds to a request that its peer rule rejects, and then returns false.
func (r *Router) admitPeer(req *wire.Request, entry *route) bool {
	if req.Listener == wire.External {
		return true
	}
	err := entry.peer.check(req.Principal, req.Body)
	if err == nil {
		return true
	}
	r.backends.Trail.DeniedPeer(req, err)
	if report := r.backends.OnPeerRejected; report != nil {
		report(req)
	}
	req.Reply(entry.reject(req.Body, kerr.ClusterAuthorizationFailed))
	return false
}
