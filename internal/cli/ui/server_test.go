package ui

import (
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
)

func serve(method, url string) *httptest.ResponseRecorder {
	response := httptest.NewRecorder()
	newHandler("TOKEN", map[string]route{
		"report":  func(*http.Request) (any, error) { return "secret", nil },
		"failing": func(*http.Request) (any, error) { return nil, errors.New("no voter") },
		"missing": func(*http.Request) (any, error) { return nil, notFoundError{errors.New("no such topic")} },
	}).ServeHTTP(response, httptest.NewRequest(method, url, nil))
	return response
}

func TestOnlyReadsWithTheTokenAndALoopbackHostAreServed(t *testing.T) {
	for _, c := range []struct {
		method, url string
		code        int
		body        string
	}{
		{"GET", "http://127.0.0.1:8000/TOKEN/", 200, "<title>Highwater"},
		{"GET", "http://localhost:9/TOKEN/api/report", 200, `"secret"`},
		{"GET", "http://[::1]:8000/TOKEN/api/report", 200, `"secret"`},
		{"GET", "http://localhost/TOKEN/api/failing", 502, `"error":"no voter"`},
		{"GET", "http://localhost/TOKEN/api/missing", 404, `"error":"no such topic"`},
		{"GET", "http://localhost/TOKEN/server.go", 404, "not found"},
		{"POST", "http://localhost/TOKEN/api/report", 405, "Not Allowed"},
		{"GET", "http://localhost/", 403, "lacks the token"},
		{"GET", "http://localhost/TOKE/api/report", 403, "lacks the token"},
		{"GET", "http://localhost/TOKENS/api/report", 403, "lacks the token"},
		{"GET", "http://localhost/api/report?TOKEN", 403, "lacks the token"},
		{"GET", "http://rebound.example:8000/TOKEN/api/report", 403, "served only as"},
		{"GET", "http://localhost.example/TOKEN/api/report", 403, "served only as"},
	} {
		response := serve(c.method, c.url)
		if response.Code != c.code || !strings.Contains(response.Body.String(), c.body) {
			t.Errorf("%s %s: got %d %q, want %d with %q", c.method, c.url, response.Code, response.Body, c.code, c.body)
		}
		if policy := response.Header().Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'") {
			t.Errorf("%s %s has the policy %q", c.method, c.url, policy)
		}
	}
}

func TestEveryFileOfThePageIsUsedAndServed(t *testing.T) {
	reference := regexp.MustCompile(`(?:'\./|(?:src|href)=")([^'"]+)`)
	used := map[string]bool{"index.html": true}
	for queue := []string{""}; len(queue) > 0; queue = queue[1:] {
		response := serve("GET", "http://localhost/TOKEN/"+queue[0])
		if response.Code != http.StatusOK || response.Header().Get("Content-Type") == "" {
			t.Errorf("%q: status %d and type %q", queue[0], response.Code, response.Header().Get("Content-Type"))
		}
		for _, match := range reference.FindAllStringSubmatch(response.Body.String(), -1) {
			if !used[match[1]] {
				used[match[1]], queue = true, append(queue, match[1])
			}
		}
	}
	names, _ := fs.Glob(files, "page/*")
	for _, name := range names {
		if !used[path.Base(name)] {
			t.Errorf("the page does not use %s", name)
		}
	}
}

func TestConcurrentRequestsShareOneRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := 0
		s := &shared[int]{maxAge: time.Second, read: func() (int, error) { reads++; return reads, nil }}
		var requests sync.WaitGroup
		for range 10 {
			requests.Go(func() {
				if got, _ := s.get(); got != 1 {
					t.Errorf("got the result of read %d", got)
				}
			})
		}
		requests.Wait()
		virtualtime.Sleep(time.Second)
		if got, _ := s.get(); got != 2 {
			t.Errorf("after maxAge, got the result of read %d", got)
		}
	})
}
