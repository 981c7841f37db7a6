package kraft

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
	"github.com/highwater-io/highwater/pkg/quorum/raft/rpc"
)

// serveSlowly responds to each request after a delay: to ApiVersions with the Raft APIs, and otherwise with an error code.
func serveSlowly(conn net.Conn, delay time.Duration) {
	defer conn.Close()
	for {
		var size uint32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		response := kmsg.ResponseForKey(int16(binary.BigEndian.Uint16(frame)))
		response.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		out := append(make([]byte, 4), frame[4:8]...)
		switch r := response.(type) {
		case *kmsg.ApiVersionsResponse:
			for key, versions := range rpc.Versions {
				r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MinVersion: versions[0], MaxVersion: versions[1]})
			}
		case *kmsg.FetchResponse:
			r.ErrorCode, out = int16(raft.FencedLeaderEpoch), append(out, 0)
		case *kmsg.VoteResponse:
			r.ErrorCode, out = int16(raft.FencedLeaderEpoch), append(out, 0)
		}
		out = response.AppendTo(out)
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		<-time.After(delay)
		if _, err := conn.Write(out); err != nil {
			return
		}
	}
}

func TestConnectingDoesNotUseUpTheTimeoutOfARequest(t *testing.T) {
	for _, message := range []raft.Message{&raft.FetchRequest{}, &raft.VoteRequest{}} {
		synctest.Test(t, func(t *testing.T) {
			var servers sync.WaitGroup
			defer servers.Wait()
			peers := &quorumPeers{ctx: t.Context(), pool: ctrlclient.NewPool(&wire.Dialer{
				DialContext: func(context.Context, string, string) (net.Conn, error) {
					client, server := net.Pipe()
					servers.Go(func() { serveSlowly(server, 400*time.Millisecond) })
					return client, nil
				},
			})}
			defer peers.close()
			if _, err := peers.request(outgoingCall{raft.Send{To: 1, Msg: message}, []raft.Endpoint{{Host: "voter", Port: 9093}}}); err != nil {
				t.Errorf("%T: %v", message, err)
			}
		})
	}
}
