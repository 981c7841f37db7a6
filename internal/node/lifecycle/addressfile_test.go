package lifecycle

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
)

func TestAddressFile(t *testing.T) {
	const removed = "(removed)"
	type step struct {
		at            time.Duration
		content, want string
	}
	for name, c := range map[string]struct {
		protocol config.SecurityProtocol
		steps    []step
	}{
		"plaintext applies immediately": {config.SASLPlaintext, []step{
			{0, removed, "no such file"}, {0, "", "is empty"}, {0, "pending\n", "<> 0"}, {0, "[::1]:30001\n", "<::1> 30001"}, {0, "pending", "<> 0"},
		}},
		"TLS waits for the certificate after the start": {config.SASLSSL, []step{
			{0, "a:1", "<a> 1"}, {time.Minute, "b:1", "<a> 1"}, {time.Minute + time.Second, "b:1", "<a> 1"}, {time.Minute + certificateDelay, "b:1", "<b> 1"},
		}},
		"TLS waits for the certificate of a first address": {config.SSL, []step{
			{0, "", "is empty"}, {time.Second, "a:1", "is empty"}, {time.Second + certificateDelay, "a:1", "<a> 1"},
		}},
		"an unreadable file changes nothing": {config.Plaintext, []step{{0, "a:1", "<a> 1"}, {time.Hour, removed, "<a> 1"}}},
		"unusable addresses": {config.Plaintext, []step{
			{0, "a", "host:port"}, {0, "0.0.0.0:1", "can connect to"}, {0, "a:0", "can connect to"}, {0, "a\nb:1", "can connect to"},
			{0, strings.Repeat("a", 254) + ":1", "can connect to"},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "address")
			file := newAddressFile(config.ClientListener{AdvertisedFile: path, SecurityProtocol: c.protocol})
			for i, s := range c.steps {
				err := os.WriteFile(path, []byte(s.content), 0o600)
				if err == nil && s.content == removed {
					err = os.Remove(path)
				}
				if err != nil {
					t.Fatal(err)
				}
				host, port, err := file.read(time.Unix(1e9, 0).Add(s.at))
				got := fmt.Sprintf("<%s> %d", host, port)
				if err != nil {
					got = err.Error()
				}
				if !strings.Contains(got, s.want) {
					t.Errorf("step %d: got %q, want %q", i, got, s.want)
				}
			}
		})
	}
}
