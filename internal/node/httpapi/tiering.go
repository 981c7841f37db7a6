package httpapi

import (
	"net/http"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxTieringRequests leaves room for the operator and a few users of the plugin.
const maxTieringRequests = 4

// WithTiering adds the route for tiered storage to a server from New. read returns false on a node without a bucket.
func (s *Server) WithTiering(read func() (nodeapi.TieringReport, bool)) *Server {
	s.handle("GET "+nodeapi.TieringPath, limited(maxTieringRequests, func(w http.ResponseWriter, _ *http.Request) {
		report, hasBucket := read()
		if !hasBucket {
			http.Error(w, "this node has no bucket", http.StatusNotFound)
			return
		}
		writeJSON(w, report)
	}))
	return s
}
