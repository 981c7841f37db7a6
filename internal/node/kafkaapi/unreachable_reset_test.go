package kafkaapi

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/wire"
)

func TestDelayedMetadataIsRetriableWhenTheNodeDies(t *testing.T) {
	b := heldBroker(t)
	b.options.Unreachable.limit = time.Hour
	b.options.Unreachable.FetchFailed(2, io.EOF)
	delayed := make(chan struct{}, 1)
	server, err := wire.NewServer(wire.ServerConfig{
		Listener: wire.External, Log: slog.New(slog.DiscardHandler),
		Handler: wire.HandlerFunc(func(req *wire.Request) {
			b.metadata.handle(req)
			loop.Wake(delayed)
		}),
	})
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = server.Serve(listener) })
	running.Go(func() {
		loop.Wait(t.Context(), delayed)
		server.Close()
	})

	client, err := kgo.NewClient(kgo.SeedBrokers(listener.Addr().String()), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: new("theirs")}}
	if _, err := client.SeedBrokers()[0].Request(t.Context(), req); !errors.Is(err, syscall.ECONNRESET) || !kgo.IsRetryableBrokerErr(err) {
		t.Errorf("got %v, want a connection reset that the client retries", err)
	}
}
