package kafkaapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/audit"
	"github.com/highwater-io/highwater/internal/node/quota"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// Quorum is this node's member of the metadata quorum.
type Quorum interface {
	// HandleRaft handles a Raft RPC or a voter change, and calls exactly one of the callbacks.
	HandleRaft(request kmsg.Request, reply func(kmsg.Response), fail func(error))
	DescribeQuorum(*kmsg.DescribeQuorumRequest) kmsg.Response
	Leader() ident.NodeID
	Voters() raft.VoterSet
}

// Controller is a voter's controller.
type Controller interface {
	// HandleController calls send once. conn ends with the request's connection.
	HandleController(conn context.Context, request kmsg.Request, send exec.Send)
	// ControllerActive reports whether this is the active controller. If so, DecidedImage is up to date.
	ControllerActive() bool
	DecidedImage() *metadata.Image
}

// Backends are the components that a Router dispatches to.
type Backends struct {
	ClusterID ident.UUID
	Quorum    Quorum
	// Controller is needed only for the CONTROLLER listener, and Broker only for INTERNAL and EXTERNAL.
	Controller Controller
	Broker     *Broker
	// Quotas is for a node without a Broker, which has its own.
	Quotas *quota.Limiter
	// Authorizer checks the principals of forwarded requests. It must be the one that the listeners use.
	Authorizer wire.Authorizer
	// Trail records the changes that requests make. It defaults to audit.Discard.
	Trail *audit.Trail
	// MaxGroupConfigBytes is the controller's limit on the configs of all groups, of which each principal gets a share. Zero is no limit.
	MaxGroupConfigBytes int64
	// OnPeerRejected, if set, is called for each request that a peer rule rejects.
	OnPeerRejected func(*wire.Request)
}

// Router is the wire.Handler of all listeners. It authorizes each request and calls its handler.
type Router struct {
	backends Backends
	routes   map[routeKey]route
	quotas   *quota.Limiter
	// undecidedGroups has the size of the group configs in each principal's requests that await the controller's response.
	undecidedGroups principalBytes
}

type routeKey struct {
	listener wire.Listener
	key      kmsg.Key
}

func (k routeKey) String() string { return k.key.Name() + " on " + string(k.listener) }

// NewRouter returns a router for the route table. It fails if a route has no authorization rule or no handler, or if the
// routes differ from the APIs that the listeners advertise.
func NewRouter(backends Backends) (*Router, error) { return newRouter(backends, (*Router).table) }

func newRouter(backends Backends, table func(*Router) []route) (*Router, error) {
	backends.Trail = cmp.Or(backends.Trail, audit.Discard())
	r := &Router{backends: backends, routes: map[routeKey]route{}, quotas: cmp.Or(backends.Quotas, &quota.Limiter{})}
	if backends.Broker != nil {
		r.quotas = backends.Broker.quotas
	}
	var errs []error
	for _, entry := range table(r) {
		if entry.reject == nil {
			entry.reject = errorResponse
		}
		if entry.forwarded != nil {
			entry.handle = direct(r.audited(entry.audit, entry.forwarded))
			// The brokers' route has no audit, because the controller records the change.
			errs = append(errs, r.add(route{
				key: entry.key, on: brokers, rule: entry.rule.atForwarder(), peer: entry.peer, reject: entry.reject,
				handle: func(req *wire.Request) { backends.Broker.forwarder.forward(req, entry.reject) },
			}))
		}
		errs = append(errs, r.add(entry))
	}
	for _, listener := range slices.Concat(brokers, voters) {
		for _, api := range wire.TableFor(listener).Without(kmsg.ApiVersions.Int16(), kmsg.SASLHandshake.Int16(), kmsg.SASLAuthenticate.Int16()) {
			if key := (routeKey{listener, kmsg.Key(api.Key)}); r.routes[key].handle == nil {
				errs = append(errs, fmt.Errorf("%s has no handler", key))
			}
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("invalid route table: %w", err)
	}
	return r, nil
}

func (r *Router) add(entry route) error {
	listeners := entry.listeners()
	if len(listeners) == 0 {
		return fmt.Errorf("%s has no listener; add it to apitable.Served", entry.key.Name())
	}
	for _, listener := range listeners {
		key := routeKey{listener, entry.key}
		if _, advertised := wire.TableFor(listener).Lookup(entry.key.Int16()); !advertised {
			return fmt.Errorf("%s is not advertised", key)
		}
		if _, duplicate := r.routes[key]; duplicate {
			return fmt.Errorf("%s has 2 routes", key)
		}
		if listener != wire.External && entry.peer == nil {
			return fmt.Errorf("%s has no peer rule", key)
		}
		r.routes[key] = entry
	}
	if entry.audit != nil && entry.audit.Key != entry.key {
		return fmt.Errorf("%s is audited as %s", entry.key.Name(), entry.audit.Key.Name())
	}
	if !entry.rule.complete() {
		return fmt.Errorf("%s has no authorization rule", entry.key.Name())
	}
	return nil
}

// Handle implements wire.Handler.
func (r *Router) Handle(req *wire.Request) {
	if limit, ok := r.requestQuota(req); ok {
		req.ThrottleMillis = throttle(req, r.quotas.RequestThrottle(limit))
		r.quotas.Measure(limit, func() { r.dispatch(req) })
		return
	}
	r.dispatch(req)
}

func (r *Router) dispatch(req *wire.Request) {
	key := routeKey{req.Listener, kmsg.Key(req.Key)}
	if entry, ok := r.routes[key]; !ok {
		req.Fail(fmt.Errorf("%s has no route", key))
	} else if r.admitPeer(req, &entry) && entry.rule.admit(req, entry.reject) {
		if entry.forwarded == nil { // See audited for the others.
			r.backends.Trail.Watch(req, entry.audit)
		}
		entry.handle(req)
	}
}
