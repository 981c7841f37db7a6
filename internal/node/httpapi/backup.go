package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// maxBackupRequests limits each route, whose requests hold an index, the metadata or a block in memory.
	maxBackupRequests = 2
	backupTimeout     = 2 * time.Minute
)

var errBadParameter = errors.New("topicId must be a topic id, index a partition index, and from an offset")

// Backup is what the routes for the backup read.
type Backup struct {
	// Store is nil without a bucket.
	Store objstore.Store
	// Suspect gets the key of each object that a request has found missing or corrupt. It must not block. Like the
	// remaining fields, it is nil on a node that is no broker.
	Suspect         func(key string)
	Deletion        func(ctx context.Context) (nodeapi.BucketDeletion, error)
	RestoredOffsets func(ctx context.Context, topic ident.UUID, index int32) (nodeapi.RestoredOffsets, error)
}

// WithBackup adds the routes for the backup to a server from New.
func (s *Server) WithBackup(b Backup) *Server {
	serveBackup(s, nodeapi.RestorePointsPath, b.Store != nil, func(r *http.Request) (nodeapi.RestorePoints, error) {
		return points.List(r.Context(), b.Store)
	})
	serveBackup(s, nodeapi.RestorePointPath, b.Store != nil, func(r *http.Request) (nodeapi.RestorePointContent, error) {
		content, err := points.Describe(r.Context(), b.Store, r.FormValue("id"))
		b.suspect(content.InvalidKey)
		return content, err
	})
	serveBackup(s, nodeapi.RestorePointVerifyPath, b.Store != nil, func(r *http.Request) (nodeapi.PinVerification, error) {
		id, err := partitionParameter(r)
		from, fromErr := strconv.ParseInt(r.FormValue("from"), 10, 64)
		if err != nil || fromErr != nil {
			return nodeapi.PinVerification{}, errBadParameter
		}
		v, err := points.VerifyPin(r.Context(), b.Store, id, r.FormValue("pin"), ident.Offset(from))
		b.suspect(v.InvalidKeys...)
		return v, err
	})
	serveBackup(s, nodeapi.BucketDeletionPath, b.Deletion != nil, func(r *http.Request) (nodeapi.BucketDeletion, error) {
		return b.Deletion(r.Context())
	})
	serveBackup(s, nodeapi.RestoredOffsetsPath, b.RestoredOffsets != nil, func(r *http.Request) (nodeapi.RestoredOffsets, error) {
		id, err := partitionParameter(r)
		if err != nil {
			return nodeapi.RestoredOffsets{}, err
		}
		return b.RestoredOffsets(r.Context(), id.Topic, id.Index)
	})
	return s
}

func (b Backup) suspect(keys ...string) {
	for _, key := range keys {
		if key != "" && b.Suspect != nil {
			b.Suspect(key)
		}
	}
}

func partitionParameter(r *http.Request) (ident.TopicPartition, error) {
	topic, topicErr := ident.ParseUUID(r.FormValue("topicId"))
	index, indexErr := strconv.ParseUint(r.FormValue("index"), 10, 31)
	if topicErr != nil || indexErr != nil {
		return ident.TopicPartition{}, errBadParameter
	}
	return ident.TopicPartition{Topic: topic, Index: int32(index)}, nil
}

func serveBackup[T any](s *Server, path string, available bool, read func(*http.Request) (T, error)) {
	s.handle("GET "+path, limited(maxBackupRequests, func(w http.ResponseWriter, r *http.Request) {
		if !available {
			http.Error(w, "this node has no bucket, or is no broker", http.StatusNotFound)
			return
		}
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(backupTimeout + time.Minute))
		ctx, cancel := context.WithTimeout(r.Context(), backupTimeout)
		defer cancel()
		switch body, err := read(r.WithContext(ctx)); {
		case err == nil:
			writeJSON(w, body)
		case errors.Is(err, errBadParameter):
			http.Error(w, err.Error(), http.StatusBadRequest)
		case errors.Is(err, points.ErrNotInBackup):
			http.Error(w, err.Error(), http.StatusGone)
		default:
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
	}))
}
