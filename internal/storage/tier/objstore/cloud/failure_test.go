package cloud

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
)

func TestResponsesMapToErrorsAndRetries(t *testing.T) {
	for _, c := range []struct {
		provider string
		status   int
		code     string
		want     error
		requests int32
	}{
		{S3, 412, "PreconditionFailed", objstore.ErrExists, 1},
		{S3, 409, "ConditionalRequestConflict", nil, attempts},
		{S3, 404, "NoSuchBucket", nil, 1},
		{S3, 403, "InvalidAccessKeyId", objstore.ErrDenied, 1},
		{S3, 400, "ExpiredToken", objstore.ErrDenied, 1},
		{S3, 503, "SlowDown", nil, attempts},
		{S3, 501, "NotImplemented", objstore.ErrCreateUnsupported, 1},
		{Azure, 409, "BlobAlreadyExists", objstore.ErrExists, 1},
		{Azure, 412, "ConditionNotMet", objstore.ErrExists, 1},
		{Azure, 409, "ContainerBeingDeleted", nil, 1},
		{Azure, 400, "Md5Mismatch", nil, 1},
		{Azure, 403, "AuthenticationFailed", objstore.ErrDenied, 1},
		{Azure, 503, "ServerBusy", nil, attempts},
		{GCS, 412, "conditionNotMet", objstore.ErrExists, 1},
		{GCS, 412, "orgPolicyConstraintFailed", nil, 1},
		{GCS, 401, "authError", objstore.ErrDenied, 1},
		{GCS, 429, "rateLimitExceeded", nil, attempts},
	} {
		t.Run(c.provider+"/"+c.code, func(t *testing.T) {
			t.Parallel()
			m := newMock(t, c.provider, func(w http.ResponseWriter, _ *http.Request) { reject(w, c.provider, c.status, c.code, "") })
			err := m.Create(t.Context(), "key", []byte("data"))
			if err == nil || !errors.Is(describe(err).kind, c.want) || !strings.Contains(err.Error(), c.code) || m.requests.Load() != c.requests {
				t.Errorf("got %v after %d requests, want the kind %v after %d", err, m.requests.Load(), c.want, c.requests)
			}
		})
	}
}

func TestDeniedReadIsAMissingObjectOnlyIfAListingProvesIt(t *testing.T) {
	const complete = "<IsTruncated>false</IsTruncated>"
	for listing, want := range map[string]error{
		complete: objstore.ErrNotFound,
		complete + "<Contents><Key>key2</Key></Contents>":                                 objstore.ErrNotFound,
		complete + "<Contents><Key>key</Key></Contents>":                                  objstore.ErrDenied,
		"<IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken>": objstore.ErrDenied,
		"": objstore.ErrDenied,
	} {
		m := newMock(t, S3, func(w http.ResponseWriter, r *http.Request) {
			if listing == "" || r.URL.Query().Get("prefix") != "key" {
				reject(w, S3, http.StatusForbidden, "AccessDenied", "")
				return
			}
			fmt.Fprintf(w, "<ListBucketResult>%s</ListBucketResult>", listing)
		})
		if _, err := m.Get(t.Context(), "key", 0, -1); !errors.Is(err, want) {
			t.Errorf("with the listing %q: got %v, want %v", listing, err, want)
		}
	}
}

func TestDirectoriesOfAHierarchicalNamespaceAreNotObjects(t *testing.T) {
	m := newMock(t, Azure, func(w http.ResponseWriter, r *http.Request) {
		metadata := ""
		if r.URL.Query().Get("include") == "metadata" {
			metadata = "<Metadata><hdi_isfolder>true</hdi_isfolder></Metadata>"
		}
		fmt.Fprintf(w, "<EnumerationResults><Blobs><Blob><Name>a</Name>%s</Blob>"+
			"<Blob><Name>a/b</Name><Metadata/></Blob></Blobs></EnumerationResults>", metadata)
	})
	if keys, err := objstore.Keys(t.Context(), m, ""); err != nil || len(keys) != 1 || keys[0] != "a/b" {
		t.Errorf("got %q and error %v, want a/b", keys, err)
	}
}

func TestUnrelatedServerIsNoEmptyBucket(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		for name, err := range storetest.EachRequest(t.Context(), newMock(t, provider, http.NotFound), "key") {
			if err == nil || errors.Is(err, objstore.ErrNotFound) {
				t.Errorf("%s returned %v for a 404", name, err)
			}
		}
		for _, body := range []string{"", "{}", "<html></html>"} {
			m := newMock(t, provider, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) })
			if _, err := m.Dirs(t.Context(), ""); err == nil {
				t.Errorf("Dirs accepted the response %q", body)
			}
		}
	})
}

func TestErrorsRepeatNothingFromTheServer(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		for _, handler := range []http.HandlerFunc{
			func(w http.ResponseWriter, r *http.Request) {
				reject(w, provider, http.StatusForbidden, sessionToken, r.Header.Get("Authorization")+strings.Repeat(sessionToken, 10_000))
			},
			func(w http.ResponseWriter, _ *http.Request) {
				if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
					fmt.Fprint(conn, sessionToken+"\r\n\r\n")
					conn.Close()
				}
			},
		} {
			_, err := newMock(t, provider, handler).Get(t.Context(), "key", 0, 1)
			if err == nil || len(err.Error()) > 60 || strings.Contains(err.Error(), sessionToken[:8]) {
				t.Errorf("Get returned %.500v", err)
			}
		}
	})
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		m := newMock(t, provider, func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		})
		if _, err := m.Get(t.Context(), "key", 0, 1); err == nil || m.requests.Load() != 1 {
			t.Errorf("Get returned %v after %d requests", err, m.requests.Load())
		}
	})
}

func TestEndlessListingFails(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		m := newMock(t, provider, func(w http.ResponseWriter, _ *http.Request) {
			for spaces := []byte(strings.Repeat(" ", 1<<16)); ; {
				if _, err := w.Write(spaces); err != nil {
					return
				}
			}
		})
		if _, err := m.Dirs(t.Context(), ""); err == nil {
			t.Error("Dirs accepted an endless response")
		}
	})
	m := newMock(t, GCS, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"kind":"storage#objects","nextPageToken":"same"}`)
	})
	if _, err := m.Dirs(t.Context(), ""); err == nil || m.requests.Load() != 2 {
		t.Errorf("Dirs returned %v after %d identical pages", err, m.requests.Load())
	}
}
