package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/testkit/testaddr"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// outsideCluster has brokers 0 and 1, each in its own rack, with a second client listener whose address is in a file.
// Both have the partition orders-0.
type outsideCluster struct {
	*testCluster
	topicID ident.UUID
}

func newOutsideCluster(t *testing.T) outsideCluster {
	c := outsideCluster{testCluster: emptyCluster(t)}
	c.prepare(1, 2)
	for id := range ident.NodeID(2) {
		cfg := &c.nodes[id].config
		cfg.Rack = fmt.Sprint("rack-", id)
		cfg.ClientListeners = []ClientListener{
			{Name: "EXTERNAL", Address: cfg.ExternalListener, Advertised: cfg.AdvertisedExternal},
			{Name: "OUTSIDE", Address: testaddr.Free(t), AdvertisedFile: filepath.Join(t.TempDir(), "address")},
		}
		c.advertise(id, c.outside(id))
	}
	c.startAll()
	c.waitReady(1000, 0, 1)
	c.createTopic("orders", 1, 2, nil)
	c.topicID = c.testCluster.topicID("orders")
	return c
}

func (c outsideCluster) outside(id ident.NodeID) string {
	return c.nodes[id].config.ClientListeners[1].Address
}

func (c outsideCluster) advertise(id ident.NodeID, content string) {
	c.t.Helper()
	path := c.nodes[id].config.ClientListeners[1].AdvertisedFile
	if err := errors.Join(os.WriteFile(path+".new", []byte(content), 0o600), os.Rename(path+".new", path)); err != nil {
		c.t.Fatal(err)
	}
}

// roles returns an error unless both brokers are in sync.
func (c outsideCluster) roles() (leader, follower ident.NodeID, err error) {
	state, err := c.partition("orders")
	if err == nil && (len(state.ISR) != 2 || state.Leader < 0) {
		err = fmt.Errorf("leader %d, ISR %v", state.Leader, state.ISR)
	}
	return ident.NodeID(state.Leader), ident.NodeID(1 - state.Leader), err
}

// askAt sends a request in the highest common version on a new connection.
func askAt[Response kmsg.Response](address string, req kmsg.Request) (Response, error) {
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(30*time.Second))
	defer cancel()
	var none Response
	conn, err := (&wire.Dialer{}).Dial(ctx, address)
	if err != nil {
		return none, err
	}
	defer conn.Close()
	resp, err := conn.Request(ctx, req)
	if err != nil {
		return none, err
	}
	return resp.(Response), nil
}

func hostPort(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// advertises returns an error unless Metadata and DescribeCluster at an address list exactly these brokers.
func advertises(address string, want map[int32]string) error {
	meta, err := askAt[*kmsg.MetadataResponse](address, kmsg.NewPtrMetadataRequest())
	if err != nil {
		return err
	}
	described, err := askAt[*kmsg.DescribeClusterResponse](address, kmsg.NewPtrDescribeClusterRequest())
	if err != nil {
		return err
	}
	first, second := map[int32]string{}, map[int32]string{}
	for _, b := range meta.Brokers {
		first[b.NodeID] = hostPort(b.Host, b.Port)
	}
	for _, b := range described.Brokers {
		second[b.NodeID] = hostPort(b.Host, b.Port)
	}
	if !maps.Equal(first, want) || !maps.Equal(second, want) {
		return fmt.Errorf("got %v from Metadata and %v from DescribeCluster, want %v", first, second, want)
	}
	return nil
}

// Each check reads the current roles, because a stalled machine can cause an election at any time.
func TestClientsAreDirectedOnlyToTheirOwnListener(t *testing.T) {
	t.Parallel()
	c := newOutsideCluster(t)
	inside := map[int32]string{0: c.nodes[0].config.AdvertisedExternal, 1: c.nodes[1].config.AdvertisedExternal}
	c.eventually("each listener advertises itself", func() error {
		return errors.Join(advertises(inside[0], inside), advertises(c.outside(1), map[int32]string{0: c.outside(0), 1: c.outside(1)}))
	})
	c.eventually("the coordinator is on the same listener", func() error {
		req := kmsg.NewPtrFindCoordinatorRequest()
		req.CoordinatorKeys = []string{"group"}
		resp, err := askAt[*kmsg.FindCoordinatorResponse](c.outside(0), req)
		if err != nil {
			return err
		}
		if found := resp.Coordinators[0]; found.ErrorCode != 0 || hostPort(found.Host, found.Port) != c.outside(ident.NodeID(found.NodeID)) {
			return fmt.Errorf("got %+v", found)
		}
		return nil
	})
	c.eventually("a leader hint is on the same listener", func() error {
		leader, follower, err := c.roles()
		if err != nil {
			return err
		}
		req := kmsg.NewPtrProduceRequest()
		req.Acks, req.TimeoutMillis = 1, 10_000
		req.Topics = []kmsg.ProduceRequestTopic{{Topic: "orders", TopicID: c.topicID, Partitions: []kmsg.ProduceRequestTopicPartition{
			{Records: batch.NewBuilder(0, -1, 1000).Append(nil, []byte("value")).Build()},
		}}}
		resp, err := askAt[*kmsg.ProduceResponse](c.outside(follower), req)
		if err == nil && (len(resp.Brokers) != 1 || hostPort(resp.Brokers[0].Host, resp.Brokers[0].Port) != c.outside(leader)) {
			err = fmt.Errorf("hints %+v", resp.Brokers)
		}
		return err
	})
}

func TestAddressChangesWhileTheBrokerServesItsOtherListener(t *testing.T) {
	t.Parallel()
	c := newOutsideCluster(t)
	producer := c.client()
	c.produce(producer, "orders", 0, 5)
	// hide makes one broker's address pending, and waits until the other knows.
	hide := func(hidden, other ident.NodeID) error {
		c.advertise(hidden, nodeapi.AddressPending)
		c.advertise(other, c.outside(other))
		return advertises(c.outside(other), map[int32]string{int32(other): c.outside(other)})
	}

	c.eventually("a leader without the listener is reported as in Kafka", func() error {
		leader, follower, err := c.roles()
		if err != nil {
			return err
		}
		if err := hide(leader, follower); err != nil {
			return err
		}
		meta, err := askAt[*kmsg.MetadataResponse](c.outside(follower), kmsg.NewPtrMetadataRequest())
		described, describeErr := askAt[*kmsg.DescribeTopicPartitionsResponse](c.outside(follower), kmsg.NewPtrDescribeTopicPartitionsRequest())
		if err := errors.Join(err, describeErr); err != nil || len(meta.Topics) != 1 || len(described.Topics) != 1 {
			return fmt.Errorf("the topic is not described: %w", err)
		}
		p, q, offline := meta.Topics[0].Partitions[0], described.Topics[0].Partitions[0], []int32{int32(leader)}
		if p.ErrorCode != kerr.ListenerNotFound.Code || p.Leader != -1 || !slices.Equal(p.OfflineReplicas, offline) ||
			q.LeaderID != -1 || !slices.Equal(q.OfflineReplicas, offline) {
			return fmt.Errorf("got %+v and %+v", p, q)
		}
		return nil
	})
	c.produce(producer, "orders", 5, 10)

	c.eventually("a consumer is not redirected to a follower without the listener", func() error {
		leader, follower, err := c.roles()
		if err != nil {
			return err
		}
		if err := hide(follower, leader); err != nil {
			return err
		}
		fetch := nodetest.FetchRequest(c.topicID, 0, 0, 0)
		fetch.Rack = fmt.Sprint("rack-", follower)
		for address, want := range map[string]ident.NodeID{c.outside(leader): ident.NoNode, c.nodes[leader].config.AdvertisedExternal: follower} {
			resp, err := askAt[*kmsg.FetchResponse](address, fetch)
			if err != nil || len(resp.Topics) != 1 {
				return fmt.Errorf("fetch: %w", err)
			}
			if p := resp.Topics[0].Partitions[0]; p.ErrorCode != 0 || p.PreferredReadReplica != int32(want) {
				return fmt.Errorf("%s prefers replica %d with error %d, want %d", address, p.PreferredReadReplica, p.ErrorCode, want)
			}
		}
		return nil
	})

	c.advertise(0, "zero.invalid:443")
	c.advertise(1, "one.invalid:443")
	c.eventually("the new addresses are advertised", func() error {
		return advertises(c.outside(0), map[int32]string{0: "zero.invalid:443", 1: "one.invalid:443"})
	})
	c.consume("orders", 10)
}
