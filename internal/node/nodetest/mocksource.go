package nodetest

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/apitable"
)

// This file has a scripted source for the tests of mirrors.

// MockSource is a source on loopback. Its zero value serves ApiVersions with the versions that the client knows.
type MockSource struct {
	TLS *tls.Config
	// Highest overrides the highest version of an API, or adds the API.
	Highest map[kmsg.Key]int16
	// Respond handles the other requests. If it returns nil, the mock closes the connection.
	Respond func(kmsg.Request) kmsg.Response
	// Rewrite can replace a frame of Respond, which starts with its size. The mock then closes the connection.
	Rewrite func(frame []byte) []byte
}

// Start returns the mock's address.
func (m MockSource) Start(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if m.TLS != nil {
		listener = tls.NewListener(listener, m.TLS)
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

func (m MockSource) serve(socket net.Conn) {
	defer socket.Close()
	var rows []wire.KeyVersions
	versions := kmsg.NewPtrApiVersionsResponse()
	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		_, highest, known := apitable.ResponseVersions(key)
		if version, set := m.Highest[key]; set {
			highest, known = version, true
		}
		if known {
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
			if response = m.Respond(request); response == nil {
				return
			}
		}
		frame := Sized(wire.AppendResponse(make([]byte, 4), header, response))
		if scripted && m.Rewrite != nil {
			if replaced := m.Rewrite(frame); replaced != nil {
				_, _ = socket.Write(replaced)
				return
			}
		}
		_, _ = socket.Write(frame) // After an error, the next read fails.
	}
}

// Sized corrects the size at the start of a frame.
func Sized(frame []byte) []byte {
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}
