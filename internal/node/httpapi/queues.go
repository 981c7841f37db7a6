package httpapi

import (
	"encoding/json"
	"net/http"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	maxQueueRequests = 4
	// maxQueueBytes limits the entries of one response. One with short names takes about 150 bytes.
	maxQueueBytes = 4 << 20
)

// WithQueues adds nodeapi.QueuesPath to a server from New.
func (s *Server) WithQueues(read func() []nodeapi.Queue) *Server {
	s.handle("GET "+nodeapi.QueuesPath, limited(maxQueueRequests, func(w http.ResponseWriter, r *http.Request) {
		writeJSON(w, selectQueues(read(), r.FormValue("group")))
	}))
	return s
}

func selectQueues(all []nodeapi.Queue, group string) nodeapi.QueueList {
	list, size := nodeapi.QueueList{Queues: []nodeapi.Queue{}}, 0
	for _, q := range all {
		if group != "" && q.Group != group {
			continue
		}
		encoded, _ := json.Marshal(q) // Escaping can make a group's id 6 times as long.
		if size += len(encoded) + len(","); size > maxQueueBytes {
			list.Truncated = true
			break
		}
		list.Queues = append(list.Queues, q)
	}
	return list
}
