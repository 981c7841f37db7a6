package httpapi

import (
	"net/http"

	"github.com/highwater-io/highwater/internal/nodeapi"
)

// maxTieringRequests leaves room for the operator and a few users of the plugin.
const maxTieringRequests = 4

// WithTiering adds the route for tiered storage to a server from New.
func (s *Server) WithTiering(report func() nodeapi.TieringReport) *Server {
	s.handle("GET "+nodeapi.TieringPath, limited(maxTieringRequests, func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, report()) }))
	return s
}
