package cluster

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/clientzone"
)

// Zone returns the rack of a node in a cluster with Options.Zoned.
func Zone(node int32) string { return fmt.Sprint("zone-", node) }

// zoneAddress is the loopback address of the clients in a node's zone.
func zoneAddress(node int32) net.IP { return net.IPv4(127, 200, byte(node), 1) }

// mapZones lets Highwater's brokers know the zones of producers.
func (c *Cluster) mapZones(ctx context.Context) error {
	var ranges []string
	for _, n := range c.Nodes {
		ranges = append(ranges, clientzone.Entry(zoneAddress(n.ID).String()+"/32", Zone(n.ID)))
	}
	return c.SetBrokerConfig(ctx, brokerconfig.ClientZones, strings.Join(ranges, ","))
}

// ClientIn is Client for the zone of a node. It adds to crossed the bytes that it exchanges with the other nodes, including TLS's.
func (c *Cluster) ClientIn(node int32, crossed *atomic.Int64, options ...kgo.Opt) (*kgo.Client, error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: zoneAddress(node)}}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		if address != c.Nodes[node-1].Address {
			conn = countedConn{conn, crossed}
		}
		host, _, err := net.SplitHostPort(address)
		return tls.Client(conn, &tls.Config{RootCAs: c.security.ca.Pool(), ServerName: host}), err
	}
	return newClient(c.Addresses(), append(options, kgo.Dialer(dial), kgo.SASL(c.security.application)))
}

type countedConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

func (c countedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.bytes.Add(int64(n))
	return n, err
}

// ReplicationBytes returns the bytes that have passed the proxies of a cluster with Options.Proxied.
func (c *Cluster) ReplicationBytes() (total int64) {
	for _, p := range c.proxies {
		total += p.Bytes()
	}
	return total
}

// ReportedZoneBytes returns the bytes between known zones that Highwater's brokers have counted. It is 0 for other systems.
func (c *Cluster) ReportedZoneBytes(ctx context.Context) (int64, error) {
	var series []string
	for _, kind := range []string{"produce", "replication", "consume"} {
		for _, from := range c.Nodes {
			for _, to := range c.Nodes {
				if from.ID != to.ID {
					series = append(series, fmt.Sprintf("highwater_zone_traffic_bytes_total{destination_zone=%q,kind=%q,source_zone=%q}", Zone(to.ID), kind, Zone(from.ID)))
				}
			}
		}
	}
	return c.sum(ctx, series...)
}
