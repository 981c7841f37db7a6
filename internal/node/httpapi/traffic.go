package httpapi

import (
	"net/http"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const maxTrafficRequests = 4

// WithTraffic adds nodeapi.TrafficPath to a server from New.
func (s *Server) WithTraffic(read func() nodeapi.Traffic) *Server {
	s.handle("GET "+nodeapi.TrafficPath, limited(maxTrafficRequests, func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, read()) }))
	return s
}
