package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// maxMirrorRequests limits the concurrent requests of each route. The operator sends one for each of up to 16 Mirrors.
	maxMirrorRequests = 16
	// sourceTimeout limits the requests to a source on behalf of one HTTP request.
	sourceTimeout = 20 * time.Second
)

// Mirrors is a broker's part of the mirrors.
type Mirrors interface {
	Report() nodeapi.Mirrors
	Source(ctx context.Context, name string) (nodeapi.MirrorSource, bool)
	Omitted(ctx context.Context, name string) nodeapi.MirrorOmitted
	ACLs(ctx context.Context, name string) nodeapi.MirrorACLs
	Verify(ctx context.Context, topic string, index int32, from ident.Offset) nodeapi.MirrorVerification
}

// WithMirrors adds the routes for mirrors to a server from New.
func (s *Server) WithMirrors(mirrors Mirrors) *Server {
	s.handle("GET "+nodeapi.MirrorsPath, limited(maxMirrorRequests, func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, mirrors.Report()) }))
	s.handle("GET "+nodeapi.MirrorSourcePath, limited(maxMirrorRequests, func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), sourceTimeout)
		defer cancel()
		if source, found := mirrors.Source(ctx, r.FormValue("name")); found {
			writeJSON(w, source)
		} else {
			http.Error(w, "this broker has no configuration for that Mirror yet", http.StatusNotFound)
		}
	}))
	s.handle("GET "+nodeapi.MirrorOmittedPath, listSource(mirrors.Omitted))
	s.handle("GET "+nodeapi.MirrorACLsPath, listSource(mirrors.ACLs))
	// One at a time, because it holds a piece of the log and the checksums of both sides.
	s.handle("GET "+nodeapi.MirrorVerifyPath, limited(1, func(w http.ResponseWriter, r *http.Request) {
		index, indexErr := strconv.ParseInt(r.FormValue("index"), 10, 32)
		from, fromErr := strconv.ParseInt(r.FormValue("from"), 10, 64)
		if indexErr != nil || fromErr != nil {
			http.Error(w, "index must be a partition index, and from an offset", http.StatusBadRequest)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), sourceTimeout)
		defer cancel()
		writeJSON(w, mirrors.Verify(ctx, r.FormValue("topic"), int32(index), ident.Offset(from)))
	}))
	return s
}

// listSource serves a large listing of a Mirror's source, one request at a time.
func listSource[T any](list func(ctx context.Context, name string) T) http.HandlerFunc {
	return limited(1, func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), sourceTimeout)
		defer cancel()
		writeJSON(w, list(ctx, r.FormValue("name")))
	})
}

// limited rejects the requests beyond a number of concurrent ones.
func limited(concurrent int, handler http.HandlerFunc) http.HandlerFunc {
	slots := make(chan struct{}, concurrent)
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
			handler(w, r)
		default:
			http.Error(w, "too many requests for this route are in progress; try again", http.StatusTooManyRequests)
		}
	}
}

func writeJSON[T any](w http.ResponseWriter, body T) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(body)
}
