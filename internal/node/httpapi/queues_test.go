package httpapi

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestQueuesAreLimitedInSizeAndSelectedByGroup(t *testing.T) {
	last := nodeapi.Queue{Group: "z &=/\x1b", Locked: 3}
	all := append(slices.Repeat([]nodeapi.Queue{{Group: strings.Repeat("\x01", 1024)}}, 1000), last)
	handler := newServer().WithQueues(func() []nodeapi.Queue { return all }).Handler()
	get := func(group string) (list nodeapi.QueueList, size int) {
		response, target := httptest.NewRecorder(), nodeapi.QueuesPath+"?group="+url.QueryEscape(group)
		handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, target, nil))
		if err := json.Unmarshal(response.Body.Bytes(), &list); err != nil {
			t.Fatal(err)
		}
		return list, response.Body.Len()
	}
	if list, size := get(""); !list.Truncated || size > nodeapi.MaxQueueListBytes+64 || size < nodeapi.MaxQueueListBytes-8<<10 {
		t.Errorf("all groups: %d bytes, truncated %t", size, list.Truncated)
	}
	if list, _ := get(last.Group); list.Truncated || !slices.Equal(list.Queues, []nodeapi.Queue{last}) {
		t.Errorf("one group: %+v", list)
	}
	if list, _ := get("z"); list.Truncated || len(list.Queues) > 0 {
		t.Errorf("an unknown group: %+v", list)
	}
}
