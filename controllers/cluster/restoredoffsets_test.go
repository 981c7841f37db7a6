package cluster

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestTheOffsetsOfALargeGroupAreCommittedInParts(t *testing.T) {
	var received atomic.Int64
	node := httptest.NewServer(http.MaxBytesHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body nodeapi.RestoredOffsets
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil || r.Method != http.MethodPost {
			http.Error(w, "malformed", http.StatusBadRequest)
			return
		}
		received.Add(int64(len(body.Offsets)))
		_ = json.NewEncoder(w).Encode(nodeapi.RestoredCommit{Differs: body.Offsets[0].Partition == 0})
	}), nodeapi.MaxRestoredCommitBytes))
	defer node.Close()
	l := &live{nodes: map[ident.NodeID]*watchedNode{0: watched(0, node)}}
	var offsets []nodeapi.RestoredOffset
	for partition := range int32(2048) {
		offsets = append(offsets, nodeapi.RestoredOffset{Group: "billing", Partition: partition})
	}
	if result, err := l.CommitRestored(t.Context(), 0, ident.UUID{1}, offsets); err != nil || !result.Differs || received.Load() != 2048 {
		t.Errorf("got %+v and %v after %d offsets", result, err, received.Load())
	}
}
