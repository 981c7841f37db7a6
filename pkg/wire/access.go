package wire

import (
	"net"
	"net/netip"
)

// Access is one authorization check, with the circumstances of its request.
type Access struct {
	Principal Principal
	// Host is the caller's address, or the zero value if it is unknown.
	Host     netip.Addr
	Listener Listener
	// Forwarded is set for a request from an Envelope. Principal and Host are the original caller's.
	Forwarded bool
	// Key is the request's API key.
	Key       int16
	Operation Operation
	Resource  Resource
	// AnyResource asks whether the operation is allowed on at least one resource of the type. Resource has no name.
	AnyResource bool
	// Probe is set if a denial does not fail anything that the caller asked for, as when a list is filtered.
	Probe bool
}

// AccessAuthorizer is an Authorizer that needs more than the principal. Requests call AuthorizeAccess instead of Authorize.
type AccessAuthorizer interface {
	Authorizer
	AuthorizeAccess(Access) bool
}

// Authorize asks the listener's Authorizer whether the request's principal may perform an operation that it has requested.
func (r *Request) Authorize(op Operation, on Resource) bool {
	if a, ok := r.authorizer.(AccessAuthorizer); ok {
		return a.AuthorizeAccess(r.access(op, on))
	}
	return r.authorizer.Authorize(r.Principal, op, on)
}

// Permits is Authorize for a check whose denial is routine and must not be reported.
func (r *Request) Permits(op Operation, on Resource) bool {
	if a, ok := r.authorizer.(AccessAuthorizer); ok {
		access := r.access(op, on)
		access.Probe = true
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
	access := Access{Principal: r.Principal, Listener: r.Listener, Forwarded: r.Forwarded, Key: r.Key, Operation: op, Resource: on}
	if tcp, ok := r.RemoteAddr.(*net.TCPAddr); ok {
		access.Host = tcp.AddrPort().Addr().Unmap()
	}
	return access
}
