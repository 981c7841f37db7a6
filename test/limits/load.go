package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/wire"
)

// Outcomes of a request, besides the names of Kafka's errors.
const (
	served  = "served"
	closed  = "closed"
	stalled = "stalled"
	// acknowledged is served for a ShareAcknowledge request, which distinguishes it from the fetch before.
	acknowledged = "acknowledged"
)

// stallFor is how long a stalling connection stays open: long enough to count as an outage if it blocks the node.
const stallFor = outageAfter + 2*time.Second

// load sends requests to the node over raw connections and counts their outcomes.
type load struct {
	address string

	mu       sync.Mutex
	outcomes map[string]int
}

func newLoad(address string) *load { return &load{address: address, outcomes: map[string]int{}} }

func (l *load) count(outcome string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outcomes[outcome]++
}

func (l *load) String() string {
	var parts []string
	for _, outcome := range slices.Sorted(maps.Keys(l.outcomes)) {
		parts = append(parts, fmt.Sprint(l.outcomes[outcome], " ", outcome))
	}
	return strings.Join(parts, ", ")
}

// expect guards against a scenario that passes because its input was rejected for an unrelated reason.
func (l *load) expect(outcome string) error {
	if l.outcomes[outcome] == 0 {
		return fmt.Errorf("no request had the outcome %q", outcome)
	}
	return nil
}

// connect runs use on n concurrent connections.
func (l *load) connect(ctx context.Context, n int, use func(net.Conn) error) error {
	var group errgroup.Group
	for range n {
		group.Go(func() error {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", l.address)
			if err != nil {
				return err
			}
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { conn.Close() })()
			return use(conn)
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// send sends a request on each of n connections and waits for the responses.
func (l *load) send(ctx context.Context, n int, request kmsg.Request) error {
	return l.sendFrame(ctx, n, request, frame(request))
}

// sendFrame is send for a request that is already encoded, in parts. kind determines how responses are decoded.
func (l *load) sendFrame(ctx context.Context, n int, kind kmsg.Request, parts ...[]byte) error {
	return l.connect(ctx, n, func(conn net.Conn) error {
		_, err := l.call(conn, kind, parts...)
		return err
	})
}

// stall sends data on each of n connections, which then neither send nor read.
func (l *load) stall(ctx context.Context, n int, data []byte) error {
	return l.connect(ctx, n, func(conn net.Conn) error {
		until := time.Now().Add(stallFor)
		if err := conn.SetWriteDeadline(until); err != nil {
			return err
		}
		_, _ = conn.Write(data) // the node may stop reading or close the connection
		<-time.After(time.Until(until))
		l.count(stalled)
		return nil
	})
}

// call sends one request and counts its outcome. The response is nil if the node closed the connection.
func (l *load) call(conn net.Conn, kind kmsg.Request, parts ...[]byte) (kmsg.Response, error) {
	raw, ok := exchange(conn, slices.Clone(parts))
	if !ok {
		l.count(closed)
		return nil, nil
	}
	response := kind.ResponseKind()
	if _, err := wire.ParseResponse(raw, response); err != nil {
		return nil, err
	}
	for _, code := range errorCodes(response) {
		switch {
		case code != 0:
			l.count(kerr.TypedErrorForCode(code).Message)
		case kind.Key() == kmsg.ShareAcknowledge.Int16():
			l.count(acknowledged)
		default:
			l.count(served)
		}
	}
	return response, nil
}

func exchange(conn net.Conn, request net.Buffers) (response []byte, ok bool) {
	if _, err := request.WriteTo(conn); err != nil {
		return nil, false
	}
	var size int32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, false
	}
	response = make([]byte, size)
	_, err := io.ReadFull(conn, response)
	return response, err == nil
}

// errorCodes returns a code for each batch of a Produce response, and one code for any other response.
func errorCodes(response kmsg.Response) (codes []int16) {
	switch r := response.(type) {
	case *kmsg.ProduceResponse:
		for _, topic := range r.Topics {
			for _, partition := range topic.Partitions {
				codes = append(codes, partition.ErrorCode)
			}
		}
		return codes
	case *kmsg.FetchResponse:
		return []int16{r.ErrorCode}
	case *kmsg.ListOffsetsResponse:
		return []int16{r.Topics[0].Partitions[0].ErrorCode}
	case *kmsg.OffsetCommitResponse:
		return []int16{r.Topics[0].Partitions[0].ErrorCode}
	case *kmsg.OffsetFetchResponse:
		return []int16{r.Groups[0].ErrorCode}
	case *kmsg.JoinGroupResponse:
		return []int16{r.ErrorCode}
	case *kmsg.ConsumerGroupHeartbeatResponse:
		return []int16{r.ErrorCode}
	case *kmsg.ShareGroupHeartbeatResponse:
		return []int16{r.ErrorCode}
	case *kmsg.AlterShareGroupOffsetsResponse:
		return []int16{r.ErrorCode}
	case *kmsg.ShareFetchResponse:
		return []int16{r.ErrorCode}
	case *kmsg.ShareAcknowledgeResponse:
		if r.ErrorCode != 0 {
			return []int16{r.ErrorCode}
		}
		return []int16{r.Topics[0].Partitions[0].ErrorCode}
	case *kmsg.InitProducerIDResponse:
		return []int16{r.ErrorCode}
	case *kmsg.AddPartitionsToTxnResponse:
		return []int16{r.Topics[0].Partitions[0].ErrorCode}
	case *kmsg.EndTxnResponse:
		return []int16{r.ErrorCode}
	case *kmsg.CreateTopicsResponse:
		return []int16{r.Topics[0].ErrorCode}
	case *kmsg.DescribeConfigsResponse:
		return []int16{r.Resources[len(r.Resources)-1].ErrorCode}
	}
	return []int16{0}
}
