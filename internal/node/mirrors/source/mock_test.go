package source

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// No problem may contain the password, or the text that the mock chooses.
const password, serverText = "correct-horse", "chosen by the server"

// bootstrap is never resolved: a test's client dials only its mock.
const bootstrap = "localhost:9092"

func TestMain(m *testing.M) {
	buffer.Poison()
	goleak.VerifyTestMain(m)
}

type mock nodetest.MockSource

func (m mock) start(t *testing.T) string {
	t.Helper()
	return nodetest.MockSource(m).Start(t)
}

func always(response kmsg.Response) mock {
	return mock{Respond: func(kmsg.Request) kmsg.Response { return response }}
}

// client starts the mock, and returns a client with the smallest memory budget for which every address leads there.
func (m mock) client(t *testing.T, config nodeapi.MirrorConfig) *Client {
	t.Helper()
	address := m.start(t)
	config.Bootstrap = []string{bootstrap}
	return newClient(t, config, func(string) string { return address })
}

func newClient(t *testing.T, config nodeapi.MirrorConfig, resolve func(string) string) *Client {
	t.Helper()
	client, err := NewClient(config, membudget.New(membudget.MinLimit).Mirrors, resolve)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if used, buffers := client.memory.Used(), buffer.Outstanding(); used != 0 || buffers != 0 {
			t.Errorf("%d bytes and %d buffers were not released", used, buffers)
		}
	})
	return client
}

func (m mock) conn(t *testing.T, config nodeapi.MirrorConfig) *Conn {
	t.Helper()
	conn := m.client(t, config).Conn(bootstrap)
	t.Cleanup(conn.Close)
	return conn
}

func everything(string) bool { return true }

// wantProblem expects none if reason is "".
func wantProblem(t *testing.T, got *nodeapi.MirrorProblem, reason, text string) {
	t.Helper()
	switch {
	case got == nil && reason == "":
	case got == nil || got.Reason != reason || !strings.Contains(got.Message, text):
		t.Errorf("the problem is %#v, want %q with %q", got, reason, text)
	case strings.Contains(got.Message, password) || strings.Contains(got.Message, serverText):
		t.Errorf("the problem reveals too much: %s", got.Message)
	}
}
