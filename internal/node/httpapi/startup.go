package httpapi

import (
	"encoding/json"
	"net/http"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// WithProgress adds nodeapi.StartupPath.
func (s *Server) WithProgress(progress func() nodeapi.Startup) *Server {
	s.handle("GET "+nodeapi.StartupPath, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(progress())
	})
	return s
}
