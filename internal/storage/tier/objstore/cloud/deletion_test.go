package cloud

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// keepingStore responds to a probe as a provider does for a bucket with some features.
func keepingStore(provider string, features []string) http.HandlerFunc {
	has := func(feature string) bool { return slices.Contains(features, feature) }
	return func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		versions := query.Get("versions") == "true" || query.Get("include") == "versions"
		found := query.Get("prefix") == "logs/"+probeKey && (versions && has(keptByVersioning) || !versions && has(keptBySoftDelete))
		switch {
		case r.Method == http.MethodPut || r.Method == http.MethodPost:
			accept(w, provider)
		case r.Method == http.MethodDelete && has(keptByDenial) && provider == Azure:
			reject(w, provider, http.StatusConflict, "BlobImmutableDueToPolicy", "")
		case r.Method == http.MethodDelete && has(keptByDenial):
			reject(w, provider, http.StatusForbidden, "AccessDenied", "")
		case r.Method == http.MethodDelete && provider == Azure:
			w.WriteHeader(http.StatusAccepted)
		case r.Method == http.MethodDelete:
			if has(keptByS3Versions) {
				w.Header().Set("X-Amz-Delete-Marker", "true")
			}
			w.WriteHeader(http.StatusNoContent)
		case provider == GCS && !versions && !has(keptBySoftDelete):
			reject(w, provider, http.StatusBadRequest, "invalid", "the bucket has no soft delete policy")
		case provider == GCS && found:
			fmt.Fprint(w, `{"kind":"storage#objects","items":[{"name":"logs/deletion-probe"}]}`)
		case provider == GCS:
			fmt.Fprint(w, `{"kind":"storage#objects"}`)
		case found:
			fmt.Fprint(w, "<EnumerationResults><Blobs><Blob><Name>logs/deletion-probe</Name></Blob></Blobs></EnumerationResults>")
		default:
			fmt.Fprint(w, "<EnumerationResults><Blobs/></EnumerationResults>")
		}
	}
}

func TestProbeNamesWhatKeepsADeletedObject(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		buckets := [][]string{nil, {keptByDenial}, {keptByVersioning}, {keptBySoftDelete}, {keptByVersioning, keptBySoftDelete}}
		if provider == S3 {
			buckets = [][]string{nil, {keptByDenial}, {keptByS3Versions}}
		}
		for _, features := range buckets {
			config := newMock(t, provider, keepingStore(provider, features)).config
			config.Prefix = "logs"
			if keptBy, err := ProbeDeletion(t.Context(), config); err != nil || !slices.Equal(keptBy, features) {
				t.Errorf("got %q and %v, want %q", keptBy, err, features)
			}
		}
	})
}

func TestFailedProbeIsNoProofOfAPermanentDeletion(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		m := newMock(t, provider, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet || r.Method == http.MethodDelete && provider == S3 {
				reject(w, provider, http.StatusNotImplemented, "NotImplemented", "")
				return
			}
			keepingStore(provider, nil)(w, r)
		})
		if keptBy, err := ProbeDeletion(t.Context(), m.config); err == nil || !strings.Contains(err.Error(), "HTTP 501") {
			t.Errorf("got %q and %v", keptBy, err)
		}
	})
}
