package cluster

import (
	"errors"
	"maps"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// sizedBroker serves a DescribeLogDirs response on loopback. Without a response, it does not advertise the API.
func sizedBroker(t *testing.T, id ident.NodeID, response *kmsg.DescribeLogDirsResponse) *metadata.Broker {
	t.Helper()
	cfg := wire.ServerConfig{Listener: wire.Internal, Handler: wire.HandlerFunc(func(r *wire.Request) {
		if topics := r.Body.(*kmsg.DescribeLogDirsRequest).Topics; topics != nil {
			t.Errorf("requested %v, want all partitions", topics)
		}
		r.Reply(response)
	})}
	if response == nil {
		cfg.Versions = wire.TableFor(wire.Internal).Without(kmsg.DescribeLogDirs.Int16())
	}
	server, err := wire.NewServer(cfg)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		_ = server.Serve(listener) // It returns when the cleanup closes the server.
	}()
	t.Cleanup(func() {
		server.Close()
		<-stopped
	})
	port := listener.Addr().(*net.TCPAddr).AddrPort().Port()
	return &metadata.Broker{ID: id, Endpoints: []metadata.Endpoint{{Name: string(wire.Internal), Host: "127.0.0.1", Port: port}}}
}

// ordersSized lists the partitions of topic orders with the given sizes.
func ordersSized(sizes ...int64) *kmsg.DescribeLogDirsResponse {
	topic := kmsg.DescribeLogDirsResponseDirTopic{Topic: "orders"}
	for index, size := range sizes {
		topic.Partitions = append(topic.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: int32(index), Size: size})
	}
	return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{{Topics: []kmsg.DescribeLogDirsResponseDirTopic{topic}}}}
}

func TestPartitionBytesIsTheLargestReplicaOnActiveBrokers(t *testing.T) {
	fenced := sizedBroker(t, 2, ordersSized(99))
	fenced.Fenced = true
	brokers := []*metadata.Broker{sizedBroker(t, 0, ordersSized(10, 2)), sizedBroker(t, 1, ordersSized(1, 20, 0)), fenced}
	got, err := partitionBytes(t.Context(), &wire.Dialer{}, brokers)
	if want := (map[PartitionRef]int64{{"orders", 0}: 10, {"orders", 1}: 20, {"orders", 2}: 0}); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestPartitionBytesNamesTheBrokerThatFails(t *testing.T) {
	for want, response := range map[error]*kmsg.DescribeLogDirsResponse{
		wire.ErrNotServed:               nil,
		kerr.ClusterAuthorizationFailed: {ErrorCode: kerr.ClusterAuthorizationFailed.Code},
	} {
		got, err := partitionBytes(t.Context(), &wire.Dialer{}, []*metadata.Broker{sizedBroker(t, 0, ordersSized(1)), sizedBroker(t, 7, response)})
		if got != nil || !errors.Is(err, want) || !strings.Contains(err.Error(), "broker 7") {
			t.Errorf("got %v, %v; want %v from broker 7", got, err, want)
		}
	}
}
