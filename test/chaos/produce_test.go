package main

import (
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/test/history"
)

// startDyingBroker serves one partition during a failover. It rejects the first Produce, so that the record waits for
// metadata. Then it closes connections after reading a Metadata request, as the kernel does for a killed process.
func startDyingBroker(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address, topicID := listener.Addr().(*net.TCPAddr), [16]byte{1}
	const closes = 3 // the client has up to 2 established connections, so at least 1 is new
	var rejected atomic.Bool
	var closed atomic.Int32
	handle := func(req *wire.Request) {
		response := req.Body.ResponseKind()
		switch r := response.(type) {
		case *kmsg.MetadataResponse:
			if rejected.Load() && closed.Add(1) <= closes {
				req.Fail(errors.New("killed"))
				return
			}
			r.Brokers = []kmsg.MetadataResponseBroker{{Host: address.IP.String(), Port: int32(address.Port)}}
			r.Topics = []kmsg.MetadataResponseTopic{{Topic: new(ordersTopic), TopicID: topicID, Partitions: []kmsg.MetadataResponseTopicPartition{{}}}}
		case *kmsg.InitProducerIDResponse:
			r.ProducerID = 1
		case *kmsg.ProduceResponse:
			partition := kmsg.NewProduceResponseTopicPartition()
			if !rejected.Swap(true) {
				partition.ErrorCode = kerr.NotLeaderForPartition.Code
			}
			r.Topics = []kmsg.ProduceResponseTopic{{Topic: ordersTopic, TopicID: topicID, Partitions: []kmsg.ProduceResponseTopicPartition{partition}}}
		}
		req.Reply(response)
	}
	server, err := wire.NewServer(wire.ServerConfig{Listener: wire.External, Handler: wire.HandlerFunc(handle), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) })
	t.Cleanup(serving.Wait)
	t.Cleanup(server.Close)
	return address.String()
}

func TestIdempotentProducerRetriesWhenABrokerDiesBeforeItsFirstResponse(t *testing.T) {
	c := &clients{seeds: []string{startDyingBroker(t)}, record: newRecorder(), conns: map[net.Conn]struct{}{}}
	p, err := c.newProducer("idempotent", 1, idempotent)
	if err != nil {
		t.Fatal(err)
	}
	defer p.client.Close()
	done := make(chan struct{})
	p.send(ordersTopic, 0, func() { close(done) })
	<-done
	if err, outcome := c.record.complaints(), c.record.orders[0].Outcome; err != nil || outcome != history.OK {
		t.Errorf("outcome %v: %v", outcome, err)
	}
}
