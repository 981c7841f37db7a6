package node

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/internal/node/httpapi"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestHTTP(t *testing.T) {
	t.Parallel()
	facts := facts.NewStream(nodetest.UUID(1, 1), nodeapi.Defaults{})
	facts.Add(nodeapi.Fact{Kind: nodeapi.ISRChange, TopicID: ident.UUID{0: 3}, Topic: "orders", Replica: 2, Reason: "LagTimeExceeded", LagOffsets: 5, LagMillis: 7, Time: time.Unix(1, 0).UTC()})
	var notReady error
	s := httpapi.New(func() error { return nil }, func() error { return notReady }, facts, newMetrics().registry)
	server := httptest.NewServer(s.Handler())
	defer server.Close()
	get := func(path string) (int, string) {
		t.Helper()
		resp, err := http.Get(server.URL + path)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, string(body)
	}
	for path, want := range map[string]struct {
		code int
		text string
	}{
		"/livez":          {200, "ok"},
		"/readyz":         {200, "ok"},
		"/metrics":        {200, "highwater_build_info"},
		"/facts?after=-1": {400, "after"},
		"/facts?after=x":  {400, "after"},
		"/facts?wait=20":  {400, "wait"},
		"/facts?wait=-1s": {400, "wait"},
		"/facts?after=1":  {200, `"facts":[]`},
		"/facts?after=0":  {200, `"lagMillis":7`},
		"/nothing":        {404, ""},
		"/facts?after=1&wait=20s&incarnation=" + nodetest.UUID(1, 2).String(): {200, `"lagMillis":7`}, // at once
		"/facts?after=1&incarnation=" + nodetest.UUID(1, 1).String():          {200, `"facts":[]`},
		"/facts?after=1&incarnation=x":                                        {400, "incarnation"},
	} {
		if code, text := get(path); code != want.code || !strings.Contains(text, want.text) {
			t.Errorf("%s: %d %q", path, code, text)
		}
	}
	notReady = errors.New("the broker is fenced")
	if code, text := get("/readyz"); code != http.StatusServiceUnavailable || !strings.Contains(text, "the broker is fenced") {
		t.Errorf("%d %q", code, text)
	}
	if code, _ := get("/livez"); code != 200 {
		t.Error("a node that is not ready is alive")
	}
	_, text := get("/facts")
	var page nodeapi.FactPage
	if err := json.Unmarshal([]byte(text), &page); err != nil {
		t.Fatal(err)
	}
	if page.Incarnation != nodetest.UUID(1, 1) || len(page.Facts) != 1 || !reflect.DeepEqual(page.Facts[0], nodetest.Facts(facts).Facts[0]) {
		t.Fatalf("%+v", page)
	}
}
