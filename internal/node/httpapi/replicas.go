package httpapi

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxReplicaViews limits the concurrent requests for nodeapi.ReplicasPath. Each holds a copy of the replicas' state, and
// waits for a replica whose disk hangs.
const maxReplicaViews = 4

// Replicas is a broker's replicas.
type Replicas interface {
	View(selected func(topic string, index int32) bool) nodeapi.Broker
}

// WithReplicas adds nodeapi.ReplicasPath to a server from New.
func (s *Server) WithReplicas(replicas Replicas) *Server {
	s.handle("GET "+nodeapi.ReplicasPath, limited(maxReplicaViews, func(w http.ResponseWriter, r *http.Request) { serveReplicas(w, r, replicas) }))
	return s
}

func serveReplicas(w http.ResponseWriter, r *http.Request, replicas Replicas) {
	wantedTopic, wantedIndex := r.FormValue("topic"), int64(-1)
	if text := r.FormValue("index"); text != "" {
		var err error
		if wantedIndex, err = strconv.ParseInt(text, 10, 32); err != nil || wantedIndex < 0 {
			http.Error(w, "index must be a partition index, 0 or more", http.StatusBadRequest)
			return
		}
	}
	view := replicas.View(func(topic string, index int32) bool {
		return (wantedTopic == "" || topic == wantedTopic) && (wantedIndex < 0 || int64(index) == wantedIndex)
	})
	if r.FormValue("leaderless") == "true" {
		view.Replicas = slices.DeleteFunc(view.Replicas, func(r nodeapi.Replica) bool { return r.Leader != ident.NoNode })
	}
	if r.FormValue("overdue") == "true" {
		view.Replicas = slices.DeleteFunc(view.Replicas, func(r nodeapi.Replica) bool {
			return r.Transaction == nil || r.Transaction.Overdue == nil
		})
	}
	writeJSON(w, view)
}
