package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/share"
)

// maxRestoredCommits limits the concurrent requests. The operator sends one for each topic that it restores.
const maxRestoredCommits = 16

// Groups is the group coordinator. coordinator.Groups documents the methods.
type Groups interface {
	Find(image *metadata.Image, id string) (ident.NodeID, bool)
	CommitRestored(ctx context.Context, topic string, offsets []nodeapi.RestoredOffset) (nodeapi.RestoredCommit, error)
}

// WithRestoredCommits adds the route that commits the group offsets of a restored topic to a server from New.
func (s *Server) WithRestoredCommits(self ident.NodeID, latest func() *metadata.Image, groups Groups) *Server {
	s.handle("POST "+nodeapi.RestoredOffsetsPath, limited(maxRestoredCommits, func(w http.ResponseWriter, r *http.Request) {
		image := latest()
		id, _ := ident.ParseUUID(r.URL.Query().Get("topicId"))
		topic, exists := image.TopicByID(id)
		if _, restored := marks.OriginOf(image, id); !exists || !restored {
			http.Error(w, "topicId is not that of a restored topic", http.StatusNotFound)
			return
		}
		var body nodeapi.RestoredOffsets
		otherGroup := func(o nodeapi.RestoredOffset) bool { return o.Group != body.Offsets[0].Group }
		if json.NewDecoder(r.Body).Decode(&body) != nil || len(body.Offsets) == 0 || slices.ContainsFunc(body.Offsets, otherGroup) {
			http.Error(w, "the body must have the offsets of one group", http.StatusBadRequest)
			return
		}
		if body.Offsets[0].Share && !share.Enabled(image) {
			writeJSON(w, nodeapi.RestoredCommit{Incompatible: true})
			return
		}
		switch coordinator, found := groups.Find(image, body.Offsets[0].Group); {
		case !found:
			http.Error(w, "the group has no coordinator yet", http.StatusServiceUnavailable)
		case coordinator != self:
			writeJSON(w, nodeapi.RestoredCommit{Coordinator: &coordinator})
		default:
			if result, err := groups.CommitRestored(r.Context(), topic.Name, body.Offsets); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			} else {
				writeJSON(w, result)
			}
		}
	}))
	return s
}
