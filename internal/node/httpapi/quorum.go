package httpapi

import (
	"encoding/json"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/node/recovery"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// MetadataLog is a node's copy of the metadata log.
type MetadataLog interface {
	Position() recovery.Position
	// ImageAtLogEnd fails with recovery.ErrLeaderAlive while the quorum has a leader.
	ImageAtLogEnd() (*metadata.Image, error)
}

// WithMetadataLog adds the routes from which a voter recovers a lost quorum to a server from New.
func (s *Server) WithMetadataLog(log MetadataLog) *Server {
	s.handle("GET "+recovery.PositionPath, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(log.Position())
	})
	var busy atomic.Bool
	s.handle("GET "+recovery.SnapshotPath, func(w http.ResponseWriter, _ *http.Request) {
		if !busy.CompareAndSwap(false, true) {
			http.Error(w, "another snapshot download is in progress; try again", http.StatusTooManyRequests)
			return
		}
		defer busy.Store(false)
		serveSnapshot(w, log)
	})
	return s
}

func serveSnapshot(w http.ResponseWriter, log MetadataLog) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(recovery.SnapshotTimeout))
	image, err := log.ImageAtLogEnd()
	switch {
	case errors.Is(err, recovery.ErrLeaderAlive):
		http.Error(w, err.Error(), http.StatusConflict)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set(recovery.SnapshotHeader, image.SnapshotID().FileName())
		_ = metadata.WriteSnapshot(w, image, metadata.SnapshotHeader{}) // the client detects a missing footer
	}
}
