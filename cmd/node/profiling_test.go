package main

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestProfilesAreServedOnLoopback(t *testing.T) {
	server, err := serveProfiles("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+server.Addr+"/debug/pprof/goroutine?debug=1", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || !strings.Contains(string(body), t.Name()) {
		t.Fatalf("the goroutine profile does not show this test: %v\n%s", err, body)
	}
}

func TestProfilesRejectOtherAddresses(t *testing.T) {
	for _, address := range []string{":0", "0.0.0.0:0", "[::]:0", "localhost:0", "127.0.0.1"} {
		_, err := serveProfiles(address)
		if _, ok := errors.AsType[*usageError](err); !ok {
			t.Errorf("%s: got %v, want a usage error", address, err)
		}
	}
}
