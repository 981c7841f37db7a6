package node

import (
	"context"
	"fmt"
	"math"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// clockInterval is the pause between readings of the other clocks. It is firstClockInterval until the time is confirmed.
	clockInterval, firstClockInterval = time.Second, 100 * time.Millisecond
	// maxClocks limits the other nodes whose clocks a node reads.
	maxClocks = 6
	// clockPatience is how long a starting node waits for another clock before it reports that it has none.
	clockPatience = 5 * time.Minute
)

// followClocks reads the clocks of other nodes for the cluster's time, and reports a problem, until ctx ends.
func (n *Node) followClocks(ctx context.Context) {
	pool := ctrlclient.NewPool(n.dialer)
	defer pool.Close()
	var reported nodeapi.ClockProblem
	for ctx.Err() == nil {
		n.readClocks(ctx, pool)
		reported = n.reportClock(reported)
		pause := clockInterval
		if !n.clock.Time().Confirmed() {
			pause = firstClockInterval
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// readClocks applies each reading as it arrives. An unreachable node delays only the next call, by up to its dial timeout, and
// the earlier readings stay valid meanwhile.
func (n *Node) readClocks(ctx context.Context, pool *wire.Pool) {
	addresses, complete := n.clockAddresses()
	var reading sync.WaitGroup
	var hasOthers atomic.Bool
	for id, address := range addresses {
		reading.Go(func() {
			conn, err := pool.Peer(address, wire.LaneCall).Conn(ctx)
			if err != nil {
				hasOthers.Store(true)
				return
			}
			// The timeout bounds the error of a reading to half of the tolerance.
			ctx, cancel := context.WithTimeout(ctx, clustertime.Tolerance)
			defer cancel()
			sent := n.clock.Now()
			wallMs, err := conn.WallMillis(ctx)
			if wallMs > 0 {
				n.clock.Observe(id, sent.Add(n.clock.Now().Sub(sent)/2), wallMs)
			}
			if wallMs > 0 || err != nil {
				hasOthers.Store(true)
			}
		})
	}
	reading.Wait()
	if complete && !hasOthers.Load() {
		n.clock.ObserveAlone()
	}
}

// clockAddresses selects the voters, then the unfenced brokers, then the fenced ones. The result is complete only if the metadata
// has this process's registration, because it may otherwise be of any age. A node without the broker role has none.
func (n *Node) clockAddresses() (addresses map[ident.NodeID]string, complete bool) {
	addresses = map[ident.NodeID]string{}
	add := func(id ident.NodeID, host string, port uint16) {
		if id != n.cfg.NodeID && addresses[id] == "" && len(addresses) < maxClocks {
			addresses[id] = net.JoinHostPort(host, strconv.Itoa(int(port)))
		}
	}
	for _, v := range n.quorum.Voters() {
		for _, e := range v.Endpoints {
			add(v.Key.ID, e.Host, e.Port)
		}
	}
	image := n.quorum.CommittedImage()
	for _, fenced := range []bool{false, true} {
		for b := range image.Brokers() {
			if e, found := b.Endpoint(string(wire.Internal)); found && b.Fenced == fenced {
				add(b.ID, e.Host, e.Port)
			}
		}
	}
	self, registered := image.Broker(n.cfg.NodeID)
	return addresses, registered && self.Incarnation == n.incarnation
}

// reportClock publishes the start and the end of a problem, and returns the current one. A clock near the tolerance
// must not flap, so its problem starts at twice that.
func (n *Node) reportClock(reported nodeapi.ClockProblem) nodeapi.ClockProblem {
	now, wrongBy := n.clock.Time(), n.clock.Error()
	seconds, problem := wrongBy.Seconds(), reported
	switch {
	case !now.Confirmed():
		seconds = math.Inf(1)
		if reported.Message == "" && time.Duration(n.clock.Now()) > clockPatience {
			problem = nodeapi.ClockProblem{SinceMs: now.Ms, Message: fmt.Sprintf(
				"node %d has reached no other node to confirm its clock, so nothing expires on it; restore the other nodes", n.cfg.NodeID)}
		}
	case wrongBy == 0:
		problem = nodeapi.ClockProblem{}
	case wrongBy > 2*clustertime.Tolerance && reported.Message == "":
		problem = nodeapi.ClockProblem{SinceMs: now.Ms, Message: fmt.Sprintf(
			"the clock of node %d differs from the cluster's time by up to %s; check the time synchronization of the nodes' hosts",
			n.cfg.NodeID, wrongBy.Round(time.Second))}
	}
	n.metrics.clockError.Set(seconds)
	if problem != reported {
		n.facts.SetClock(problem)
		n.facts.Add(nodeapi.Fact{Kind: nodeapi.ClockChanged, Time: n.clock.Wall().UTC(), Replica: n.cfg.NodeID})
		if problem.Message != "" {
			n.logger.Warn(problem.Message)
		}
	}
	return problem
}
