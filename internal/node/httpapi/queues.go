package httpapi

import (
	"net/http"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const maxQueueRequests = 4

// WithQueues adds nodeapi.QueuesPath to a server from New.
func (s *Server) WithQueues(read func() []nodeapi.Queue) *Server {
	s.handle("GET "+nodeapi.QueuesPath, limited(maxQueueRequests, func(w http.ResponseWriter, r *http.Request) {
		writeJSON(w, nodeapi.SelectQueues(read(), r.FormValue("group")))
	}))
	return s
}
