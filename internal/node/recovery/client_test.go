package recovery

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// fakeSurvivor serves the two routes.
type fakeSurvivor struct {
	mu         sync.Mutex
	position   Position
	name       string
	snapshot   []byte
	status     int
	downloaded func()
}

func (f *fakeSurvivor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.status != 0:
		w.Header().Set("Location", "/elsewhere")
		http.Error(w, "the reason", f.status)
	case r.URL.Path == PositionPath:
		_ = json.NewEncoder(w).Encode(f.position)
	default:
		w.Header().Set(SnapshotHeader, f.name)
		_, _ = w.Write(f.snapshot)
		f.downloaded()
	}
}

func TestClientValidatesWhatItDownloads(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*fakeSurvivor, *Client)
		want   string // empty if the recovery succeeds
	}{
		"intact":             {func(*fakeSurvivor, *Client) {}, ""},
		"at the size limit":  {func(f *fakeSurvivor, c *Client) { c.maxSnapshotBytes = int64(len(f.snapshot)) }, ""},
		"too large":          {func(f *fakeSurvivor, c *Client) { c.maxSnapshotBytes = int64(len(f.snapshot)) - 1 }, "exceeds the limit"},
		"truncated":          {func(f *fakeSurvivor, _ *Client) { f.snapshot = f.snapshot[:len(f.snapshot)-1] }, "invalid snapshot"},
		"corrupt":            {func(f *fakeSurvivor, _ *Client) { f.snapshot[len(f.snapshot)/2] ^= 1 }, "invalid snapshot"},
		"unnamed":            {func(f *fakeSurvivor, _ *Client) { f.name = "" }, "is not part of a log"},
		"beyond the log":     {func(f *fakeSurvivor, _ *Client) { f.position.LogEnd.Offset-- }, "is not part of a log"},
		"oversized position": {func(f *fakeSurvivor, _ *Client) { f.position.Voters = make([]Replica, 10_000) }, "invalid position"},
		"starting":           {func(f *fakeSurvivor, _ *Client) { f.status = http.StatusServiceUnavailable }, `1 of 1 nodes: node-0:9095 (status 503: "the reason")`},
		"older version":      {func(f *fakeSurvivor, _ *Client) { f.status = http.StatusNotFound }, "its version"},
		"redirect":           {func(f *fakeSurvivor, _ *Client) { f.status = http.StatusFound }, "status 302"},
		"log grows":          {func(f *fakeSurvivor, _ *Client) { f.downloaded = func() { f.position.LogEnd.Offset++ } }, "changed during the download"},
		"leader is elected":  {func(f *fakeSurvivor, _ *Client) { f.downloaded = func() { f.position.Leader = 1001 } }, "node 1001 leads"},
	} {
		t.Run(name, func(t *testing.T) {
			source := sourceImage(t, 5, 2000)
			fake := &fakeSurvivor{
				position: survivor(0, 3, 100).Position, name: source.SnapshotID().FileName(),
				snapshot: metadata.AppendSnapshot(nil, source, metadata.SnapshotHeader{}), downloaded: func() {},
			}
			server := httptest.NewUnstartedServer(fake)
			defer server.Close()
			client := NewClient(hostTable(t, "node-0:9095", server.Listener.Addr().String()), nil)
			test.change(fake, client)
			server.Start()

			_, image, err := client.Recover(t.Context(), cluster, self, []string{"node-0:9095"})
			if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
				t.Fatalf("got %v, want %q", err, test.want)
			}
			if err == nil && (image.NumTopics() != 1 || image.SnapshotID().Epoch != ident.Epoch(3+EpochGap)) {
				t.Errorf("got %d topics in snapshot %s", image.NumTopics(), image.SnapshotID())
			}
		})
	}
}

func hostTable(t *testing.T, name, address string) *wire.HostTable {
	t.Helper()
	path := filepath.Join(t.TempDir(), "hosts")
	if err := os.WriteFile(path, []byte(name+" "+address+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	table, err := wire.OpenHostTable(path)
	if err != nil {
		t.Fatal(err)
	}
	return table
}
