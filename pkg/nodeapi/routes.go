package nodeapi

import (
	"net/http"
	"slices"

	"github.com/highwater-io/highwater/pkg/identity"
)

// CertificatesPath is the public route at which a node describes its certificates as JSON. It responds with 404 if the
// node has no --tls-dir.
const CertificatesPath = "/certificates"

// Route is a method and a path. A route that is neither public nor has roles admits nobody.
type Route struct {
	Method, Path string
	// Public routes are served to anyone, also in plaintext. A node that enforces ACLs names topics, groups and
	// principals in them only to the viewer and the operator.
	Public bool
	// Roles lists the identities that may call any other route. Clients without a certificate may call it only as long
	// as the node accepts plaintext peers.
	Roles []identity.Role
}

// Pattern returns the route's pattern for http.ServeMux.
func (r Route) Pattern() string { return r.Method + " " + r.Path }

// Allows reports whether the holder of a certificate with this role may call the route.
func (r Route) Allows(role identity.Role) bool { return r.Public || slices.Contains(r.Roles, role) }

// Routes returns all routes. A node cannot serve one that is not listed.
func Routes() []Route {
	operator, node := []identity.Role{identity.Operator}, []identity.Role{identity.Node}
	return []Route{
		{Method: http.MethodGet, Path: "/livez", Public: true},
		{Method: http.MethodGet, Path: "/readyz", Public: true},
		{Method: http.MethodGet, Path: "/metrics", Public: true},
		{Method: http.MethodGet, Path: CertificatesPath, Public: true},
		{Method: http.MethodGet, Path: "/facts", Roles: operator},
		{Method: http.MethodPost, Path: "/facts/acknowledged", Roles: operator},
		{Method: http.MethodGet, Path: StartupPath, Roles: operator},
		{Method: http.MethodGet, Path: ReplicasPath, Roles: []identity.Role{identity.Operator, identity.Viewer}},
		{Method: http.MethodGet, Path: QueuesPath, Roles: []identity.Role{identity.Operator, identity.Viewer}},
		{Method: http.MethodGet, Path: TrafficPath, Roles: []identity.Role{identity.Operator, identity.Viewer}},
		{Method: http.MethodGet, Path: MirrorsPath, Roles: []identity.Role{identity.Operator, identity.Viewer}},
		{Method: http.MethodGet, Path: MirrorVerifyPath, Roles: []identity.Role{identity.Operator, identity.Viewer}},
		{Method: http.MethodGet, Path: MirrorOmittedPath, Roles: []identity.Role{identity.Operator, identity.Viewer}},
		{Method: http.MethodGet, Path: MirrorACLsPath, Roles: []identity.Role{identity.Operator, identity.Viewer}},
		{Method: http.MethodGet, Path: MirrorSourcePath, Roles: operator},
		{Method: http.MethodGet, Path: TieringPath, Roles: []identity.Role{identity.Operator, identity.Viewer}},
		{Method: http.MethodGet, Path: RestorePointsPath, Roles: []identity.Role{identity.Operator, identity.Viewer}},
		{Method: http.MethodGet, Path: RestorePointPath, Roles: []identity.Role{identity.Operator, identity.Viewer}},
		{Method: http.MethodGet, Path: BucketDeletionPath, Roles: []identity.Role{identity.Operator, identity.Viewer}},
		{Method: http.MethodGet, Path: RestorePointVerifyPath, Roles: []identity.Role{identity.Operator, identity.Viewer}},
		{Method: http.MethodGet, Path: RestoredOffsetsPath, Roles: operator},
		{Method: http.MethodPost, Path: RestoredOffsetsPath, Roles: operator},
		{Method: http.MethodGet, Path: "/quorum/position", Roles: node},
		{Method: http.MethodGet, Path: "/quorum/snapshot", Roles: node},
	}
}
