package kraft

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft/rpc"
)

// serveFetches passes fetches to the leader, and calls pace before each 1,000 bytes of a response.
func serveFetches(ctx context.Context, conn net.Conn, leader *Member, pace func()) {
	defer conn.Close()
	fetch := kmsg.ApiVersionsResponseApiKey{ApiKey: int16(kmsg.Fetch), MaxVersion: rpc.Versions[int16(kmsg.Fetch)][1]}
	table := wire.NewVersionTable(wire.KeyVersions{Key: fetch.ApiKey, Max: fetch.MaxVersion}, wire.KeyVersions{Key: int16(kmsg.ApiVersions), Max: 4})
	for size := uint32(0); binary.Read(conn, binary.BigEndian, &size) == nil; {
		frame, _ := io.ReadAll(io.LimitReader(conn, int64(size)))
		header, request, err := wire.ParseRequest(frame, table)
		if err != nil {
			return
		}
		responses := make(chan []byte, 1)
		reply := func(r kmsg.Response) { responses <- wire.AppendResponse(nil, header, r) }
		if request.Key() == fetch.ApiKey {
			leader.HandleRaft(request, reply, func(error) {})
		} else {
			reply(&kmsg.ApiVersionsResponse{Version: request.GetVersion(), ApiKeys: []kmsg.ApiVersionsResponseApiKey{fetch}})
		}
		select {
		case <-ctx.Done():
			return
		case frame = <-responses:
		}
		for part := range slices.Chunk(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...), 1000) {
			pace()
			if _, err := conn.Write(part); err != nil {
				return
			}
		}
	}
}

// slowObserver starts an observer of a leader whose log ends with a batch of 400 kB. It must be called in a bubble.
func slowObserver(t *testing.T, pace func()) *Member {
	var running sync.WaitGroup
	leader := newSoleVoter(t, vfs.NewMem())
	leader.quorum.start(t.Context(), &running)
	synctest.Wait()
	records := slices.Repeat([]metadata.Record{&metadata.ConfigRecord{ResourceType: 4, Name: "n", Value: new(strings.Repeat("v", 10_000))}}, 40)
	raw := metadata.EncodeBatch(0, 0, 1000, append(records, &metadata.TopicRecord{Name: "t", TopicID: nodetest.UUID(5, 1)})...)
	if err := leader.quorum.Propose(leader.quorum.exec.Core().Epoch(), leader.quorum.exec.EndOffset(), raw); err != nil {
		t.Fatal(err)
	}
	observer := newMember(t, vfs.NewMem(), 1, &wire.Dialer{DialContext: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		running.Go(func() { serveFetches(t.Context(), server, leader.Member, pace) })
		return client, nil
	}})
	t.Cleanup(func() { observer.quorum.peers.close(); running.Wait() })
	observer.Start(t.Context(), &running)
	return observer.Member
}

func pace40kB() { virtualtime.Sleep(25 * time.Millisecond) }

func TestABatchThatOutlastsTheFetchTimeoutArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		observer := slowObserver(t, pace40kB)
		virtualtime.Sleep(20 * time.Second)
		if observer.CommittedImage().NumTopics() != 1 {
			t.Errorf("the batch has not arrived: %v", observer.installSeen().fetchErr)
		}
	})
}

func TestASlowFetchIsRetriedWhenItsBytesStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := time.After(12 * time.Second)
		observer := slowObserver(t, func() {
			select {
			case <-hang:
				<-t.Context().Done()
			default:
				pace40kB()
			}
		})
		virtualtime.Sleep(20 * time.Second)
		before := observer.CommittedImage().NumTopics()
		virtualtime.Sleep(4 * time.Second)
		if after := observer.CommittedImage().NumTopics(); before != 0 || after != 1 {
			t.Errorf("%d topics during the retry and %d after it, want 0 and 1", before, after)
		}
	})
}
