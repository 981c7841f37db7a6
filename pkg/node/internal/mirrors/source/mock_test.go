package source

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"github.com/highwater-io/highwater/internal/kafka/requestcost"
	"github.com/highwater-io/highwater/internal/membudget"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/wire"
)

// No problem may contain the password, or the text that the mock chooses.
const password, serverText = "correct-horse", "chosen by the server"

// bootstrap is never resolved: a test's client dials only its mock.
const bootstrap = "localhost:9092"

func TestMain(m *testing.M) {
	buffer.Poison()
	goleak.VerifyTestMain(m)
}

// mock is a source on loopback. Its zero value serves ApiVersions with the versions that the client knows.
type mock struct {
	tls *tls.Config
	// highest overrides the highest version of an API.
	highest map[kmsg.Key]int16
	// respond handles the other requests. If it returns nil, the mock closes the connection.
	respond func(kmsg.Request) kmsg.Response
	// rewrite can replace a frame of respond, which starts with its size. The mock then closes the connection.
	rewrite func(frame []byte) []byte
}

// start returns the mock's address.
func (m mock) start(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if m.tls != nil {
		listener = tls.NewListener(listener, m.tls)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for socket, err := listener.Accept(); err == nil; socket, err = listener.Accept() {
			running.Go(func() { m.serve(socket) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		running.Wait()
	})
	return listener.Addr().String()
}

func (m mock) serve(socket net.Conn) {
	defer socket.Close()
	var rows []wire.KeyVersions
	versions := kmsg.NewPtrApiVersionsResponse()
	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		if _, highest, known := requestcost.ResponseVersions(key); known {
			if version, set := m.highest[key]; set {
				highest = version
			}
			rows = append(rows, wire.KeyVersions{Key: int16(key), Max: highest})
			versions.ApiKeys = append(versions.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MaxVersion: highest})
		}
	}
	for table := wire.NewVersionTable(rows...); ; {
		var size uint32
		if err := binary.Read(socket, binary.BigEndian, &size); err != nil || size > 1<<20 {
			return
		}
		body, _ := io.ReadAll(io.LimitReader(socket, int64(size)))
		header, request, err := wire.ParseRequest(body, table)
		if err != nil {
			return
		}
		var response kmsg.Response = versions
		scripted := request.Key() != int16(kmsg.ApiVersions)
		if scripted {
			if response = m.respond(request); response == nil {
				return
			}
		}
		frame := sized(wire.AppendResponse(make([]byte, 4), header, response))
		if scripted && m.rewrite != nil {
			if replaced := m.rewrite(frame); replaced != nil {
				_, _ = socket.Write(replaced)
				return
			}
		}
		_, _ = socket.Write(frame) // After an error, the next read fails.
	}
}

func sized(frame []byte) []byte {
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

func always(response kmsg.Response) mock {
	return mock{respond: func(kmsg.Request) kmsg.Response { return response }}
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
