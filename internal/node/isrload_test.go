package node

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/testkit/testaddr"
	"github.com/highwater-io/highwater/pkg/ident"
)

// isrPartitions is the size of the cluster whose node restarts. make test-long also runs it alone with 2,000.
var isrPartitions = flag.Int("isr-partitions", 150, "partitions of TestISRsAreFullAFewRoundsAfterARestart")

// slowController is a way to a voter on which AlterPartition takes its time, and nothing else does. It counts what it
// lets pass.
type slowController struct {
	listener net.Listener
	to       string
	delay    time.Duration

	holding  atomic.Bool // delays requests further, until it is cleared
	requests atomic.Int64
	running  sync.WaitGroup
}

func newSlowController(t *testing.T, to string, delay time.Duration) *slowController {
	t.Helper()
	listener, err := net.Listen("tcp", testaddr.Free(t))
	if err != nil {
		t.Fatal(err)
	}
	s := &slowController{listener: listener, to: to, delay: delay}
	ctx, cancel := context.WithCancel(context.Background())
	s.running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			s.running.Go(func() { s.serve(ctx, client) })
		}
	})
	t.Cleanup(func() {
		cancel()
		_ = listener.Close()
		s.running.Wait()
	})
	return s
}

func (s *slowController) serve(ctx context.Context, client net.Conn) {
	defer client.Close()
	server, err := (&net.Dialer{}).DialContext(ctx, "tcp", s.to)
	if err != nil {
		return
	}
	defer server.Close()
	defer context.AfterFunc(ctx, func() { _ = client.Close(); _ = server.Close() })()
	s.running.Go(func() {
		_, _ = io.Copy(client, server)
		_ = client.Close()
	})
	for {
		frame, err := nodetest.ReadFrame(client)
		if err != nil {
			return
		}
		if int16(binary.BigEndian.Uint16(frame[4:])) == kmsg.AlterPartition.Int16() {
			s.requests.Add(1)
			for waits := true; waits; waits = s.holding.Load() {
				select {
				case <-time.After(s.delay):
				case <-ctx.Done():
					return
				}
			}
		}
		if _, err := server.Write(frame); err != nil {
			return
		}
	}
}

// linkedin/kafka#386: with a slow controller, one request for each partition, or a proposal that is dropped while
// another one is in flight, keeps followers out for minutes. Here a controller takes a second for each AlterPartition and
// a node with a replica of every partition restarts: all that waits goes into one request, so a handful of requests for
// each leader brings all of it back.
func TestISRsAreFullAFewRoundsAfterARestart(t *testing.T) {
	const delay, rounds = time.Second, 6
	partitions := *isrPartitions
	c := emptyCluster(t)
	c.prepare(1, 3)
	voter := c.nodes[1000]
	slow := newSlowController(t, voter.config.ControllerListener, delay)
	voter.config.AdvertisedController = slow.listener.Addr().String()
	host, port, err := config.SplitAddress(voter.config.AdvertisedController)
	if err != nil {
		t.Fatal(err)
	}
	c.shared.Voters[0].Host, c.shared.Voters[0].Port = host, int(port)
	c.shared.LeaderBalance.Disabled = true
	c.startAll()
	c.waitReady(1000, 0, 1, 2)
	c.createTopic("crowd", int32(partitions), 3, nil)
	underReplicated := func() (n float64) {
		for id := range ident.NodeID(3) {
			if v, err := c.metric(id, "highwater_under_replicated_partitions"); err == nil {
				n += v
			}
		}
		return n
	}
	c.eventually("every partition has a leader that knows it", func() error {
		led := 0.0
		for id := range ident.NodeID(3) {
			v, err := c.metric(id, `highwater_partitions{role="Leader"}`)
			if err != nil {
				return err
			}
			led += v
		}
		if n := underReplicated(); led != float64(partitions) || n != 0 {
			return fmt.Errorf("%v are led, of %d, and %v under-replicated", led, partitions, n)
		}
		return nil
	})

	if err := c.stop(2); err != nil {
		t.Fatal(err)
	}
	c.eventually("nobody counts on the node", func() error {
		if n := underReplicated(); n != float64(partitions) {
			return fmt.Errorf("%v partitions are under-replicated", n)
		}
		return nil
	})
	before := slow.requests.Load()
	slow.holding.Store(true)
	c.start(2)
	began, oldest := time.Now(), 0.0
	c.eventually("all ISRs are full", func() error {
		for id := range ident.NodeID(2) {
			age, err := c.metric(id, "highwater_isr_change_in_flight_seconds")
			if err != nil {
				return err
			}
			oldest = max(oldest, age)
		}
		slow.holding.Store(oldest < delay.Seconds()/2) // a slow scrape must not miss the wait
		v, err := c.metric(1000, "highwater_controller_under_replicated_partitions")
		if err == nil && v != 0 {
			err = fmt.Errorf("%v partitions are under-replicated", v)
		}
		return err
	})
	took, requests := time.Since(began), slow.requests.Load()-before
	t.Logf("%d partitions: %d requests of two leaders, %s after the start; the oldest change waited for %.1f s", partitions, requests, took.Round(time.Millisecond), oldest)
	if requests < 2 || requests > 2*rounds {
		t.Errorf("%d requests of two leaders, want 2 to %d", requests, 2*rounds)
	}
	if oldest > rounds*delay.Seconds() {
		t.Errorf("the oldest change waited for %v s by the metric", oldest)
	}
	for id := range ident.NodeID(3) {
		c.wantMetric(id, "highwater_isr_change_in_flight_seconds", 0)
		c.wantMetric(id, "highwater_isr_changes_in_flight", 0)
	}
}
