package tokenkeys

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"
)

// apiServer responds in the caller's goroutine, so the tests depend on no timeout.
type apiServer struct {
	keys     http.HandlerFunc
	requests []string
}

func (a *apiServer) RoundTrip(r *http.Request) (*http.Response, error) {
	a.requests = append(a.requests, r.URL.String())
	w := httptest.NewRecorder()
	if r.URL.Path == discoveryPath {
		text(`{"issuer": "https://issuer.example", "jwks_uri": "https://issuer.example/keys"}`)(w, r)
	} else {
		a.keys(w, r)
	}
	return w.Result(), nil
}

func text(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }
}

func newSource(t *testing.T) (*Source, *apiServer) {
	server := &apiServer{keys: text(`{"keys": [{"kid": "b"}, {"kid": "a"}]}`)}
	source, err := New(&rest.Config{Host: "https://api.example", Transport: server})
	if err != nil {
		t.Fatal(err)
	}
	return source, server
}

const firstKeys = `{"issuer":"https://issuer.example","keys":[{"kid":"a"},{"kid":"b"}]}`

var start = time.Unix(1_000_000, 0)

func TestKeysAreCachedAndRefreshed(t *testing.T) {
	source, server := newSource(t)
	first := source.Get(t.Context(), start)
	if first.Err != nil || first.Keys != firstKeys || first.Next.Sub(start) != 10*time.Second {
		t.Fatalf("got %+v", first)
	}
	server.keys = text(`{"keys": [{"kid": "c"}]}`)
	if got := source.Get(t.Context(), first.Next.Add(-time.Second)); got != first || len(server.requests) != 2 {
		t.Errorf("before the refresh: %+v after %v", got, server.requests)
	}
	if got := source.Get(t.Context(), first.Next); !strings.Contains(got.Keys, `[{"kid":"c"}]`) {
		t.Errorf("after the refresh: %+v", got)
	}
}

func TestAFailureKeepsTheLastKeysAndContactsNoOtherHost(t *testing.T) {
	for want, handler := range map[string]http.HandlerFunc{
		"bind the ClusterRole":  func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) },
		"is an https URL":       http.NotFound,
		"unexpected status 302": http.RedirectHandler("https://issuer.example/keys", http.StatusFound).ServeHTTP,
		"has 0 keys":            text(`{"keys": []}`),
		"has 65 keys":           text(`{"keys": [` + strings.Repeat("{},", maxKeys) + `{}]}`),
		"exceeds":               text(strings.Repeat(" ", maxResponseBytes+1)),
		"invalid character":     text("<html>"),
	} {
		source, server := newSource(t)
		now, working := source.Get(t.Context(), start).Next, server.keys
		server.keys = handler
		got := source.Get(t.Context(), now)
		if got.Keys != firstKeys || got.Err == nil || !strings.Contains(got.Err.Error(), want) {
			t.Errorf("%s: got %+v", want, got)
		}
		server.keys = working
		if got := source.Get(t.Context(), now.Add(10*time.Second)); got.Err != nil {
			t.Errorf("%s: the error stays: %v", want, got.Err)
		}
		for _, url := range server.requests {
			if !strings.HasPrefix(url, "https://api.example/") {
				t.Errorf("%s: requested %s", want, url)
			}
		}
	}
}
