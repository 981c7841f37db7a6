package operator

import (
	"crypto/tls"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/mtls/tlsaccept"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
)

func (s *simulatedBroker) loadCertificate() (*mtls.Store, error) {
	id, err := strconv.ParseInt(s.flags["node-id"], 10, 32)
	if err != nil {
		return nil, err
	}
	namespace, name, _ := strings.Cut(s.flags["replicaset"], "/")
	holder := identity.Identity{Scope: identity.Scope{Namespace: namespace, Name: name}, Role: identity.Node, NodeID: ident.NodeID(id)}
	store := mtls.NewStore(holder, time.Now)
	_, err = store.Load(s.flags["tls-dir"])
	return store, err
}

// mixedListener accepts the operator's TLS connections and the kubelet's plaintext probes on one port.
type mixedListener struct {
	net.Listener
	config *tls.Config
}

func (l mixedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		_ = conn.SetReadDeadline(time.Now().Add(time.Second)) // A silent client must not block the others.
		replay, isTLS, err := tlsaccept.Sniff(conn)
		_ = conn.SetReadDeadline(time.Time{})
		switch {
		case err != nil:
			conn.Close()
		case isTLS:
			return tls.Server(replay, l.config), nil
		default:
			return replay, nil
		}
	}
}
