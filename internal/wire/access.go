package wire

import (
	"net"
	"net/netip"
)

// Access is one authorization check, with the circumstances of its request.
type Access struct {
	Principal Principal
	Groups    []string
	// Host is the caller's address, or the zero value if it is unknown.
	Host     netip.Addr
	ClientID *string
	Listener Listener
	// Forwarded is set for a request from an Envelope. Principal, Groups and Host are the original caller's.
	Forwarded bool
	// Key is the request's API key.
	Key       int16
	Operation Operation
	Resource  Resource
	// AnyResource asks whether the operation is allowed on at least one resource of the type. Resource has no name.
	AnyResource bool
	Purpose     Purpose
}

// Purpose is the consequence of a denial. It matters to an authorizer that reports denials, or reports them instead of
// enforcing them.
type Purpose int8

const (
	// Require means that a denial fails something that the caller has asked for.
	Require Purpose = iota
	// Filter means that a denial omits something from a response, which is routine.
	Filter
	// Shortcut means that a denial leads to a narrower check. It is never reported or waived.
	Shortcut
)

// AccessAuthorizer is an Authorizer that needs more than the principal. Requests call AuthorizeAccess instead of Authorize.
type AccessAuthorizer interface {
	Authorizer
	AuthorizeAccess(Access) bool
}

// Authorize asks the listener's Authorizer whether the request's principal may perform an operation that it has requested.
func (r *Request) Authorize(op Operation, on Resource) bool {
	allowed := r.check(Require, op, on)
	if allowed {
		r.countGroup(op, on)
	}
	return allowed
}

// Permits is Authorize for the purpose Filter.
func (r *Request) Permits(op Operation, on Resource) bool { return r.check(Filter, op, on) }

// Holds is Authorize for the purpose Shortcut.
func (r *Request) Holds(op Operation, on Resource) bool { return r.check(Shortcut, op, on) }

func (r *Request) check(purpose Purpose, op Operation, on Resource) bool {
	if a, ok := r.authorizer.(AccessAuthorizer); ok {
		access := r.access(op, on)
		access.Purpose = purpose
		return a.AuthorizeAccess(access)
	}
	return r.authorizer.Authorize(r.Principal, op, on)
}

// AuthorizeAny is Authorize for at least one resource of a type. An Authorizer that is not an AccessAuthorizer cannot
// decide that, so the result is false.
func (r *Request) AuthorizeAny(op Operation, on ResourceType) bool {
	a, ok := r.authorizer.(AccessAuthorizer)
	if !ok {
		return false
	}
	access := r.access(op, Resource{Type: on})
	access.AnyResource = true
	return a.AuthorizeAccess(access)
}

// AuthorizationEnabled reports whether the request has an Authorizer other than AllowAll.
func (r *Request) AuthorizationEnabled() bool {
	_, disabled := r.authorizer.(AllowAll)
	return !disabled
}

func (r *Request) access(op Operation, on Resource) Access {
	return Access{
		Principal: r.Principal, Host: HostOf(r.RemoteAddr), ClientID: r.ClientID, Listener: r.Listener, Forwarded: r.Forwarded,
		Groups: r.Groups, Key: r.Key, Operation: op, Resource: on,
	}
}

// HostOf returns a peer's IP address, or the zero value if it is unknown.
func HostOf(address net.Addr) netip.Addr {
	if tcp, ok := address.(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}
