package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// handle serves a route under its declared access rule. It panics if the route is not declared.
func (s *Server) handle(pattern string, handler http.HandlerFunc) {
	routes := nodeapi.Routes()
	i := slices.IndexFunc(routes, func(r nodeapi.Route) bool { return r.Pattern() == pattern })
	if i < 0 {
		panic(fmt.Sprintf("httpapi: %s is not declared in nodeapi.Routes", pattern))
	}
	route := routes[i]
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if err := s.admit(route, r); err != nil {
			s.tls.OnForbidden(r.RemoteAddr, fmt.Errorf("%s: %w", pattern, err))
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		handler(w, r)
	})
}

var errNoCertificate = errors.New("this route requires TLS with a client certificate")

func (s *Server) admit(route nodeapi.Route, r *http.Request) error {
	credential := credentialOf(r)
	switch {
	case route.Public, credential == nil && !s.tls.Required:
		return nil
	case credential == nil:
		return errNoCertificate
	case !route.Allows(credential.Identity.Role):
		return fmt.Errorf("%s may not call this route; it requires one of the roles %v", credential.Identity, route.Roles)
	}
	return credential.Check()
}
