// Package cluster runs 3 nodes of Highwater, Apache Kafka or the floor, and manages their topics.
package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/delayproxy"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
	"github.com/highwater-io/highwater/test/nodes"
)

// Size is the number of nodes, and the replication factor of every topic.
const Size = 3

// timeout bounds every wait for a cluster.
const timeout = 4 * time.Minute

// Options select what a cluster runs.
type Options struct {
	System report.System
	// Dir is created for the cluster, and removed by Remove.
	Dir string
	// Node is the absolute path of highwater-node.
	Node string
	// Plaintext turns off TLS, SCRAM-SHA-512 and ACLs for clients, and mutual TLS between nodes. The floor needs it.
	Plaintext bool
	// Profiling makes Highwater's nodes serve CPU profiles.
	Profiling bool
	// Proxied puts a delay proxy before each node's listener for replication. Clients and the quorum connect directly.
	Proxied bool
	// Zoned puts each node into a zone of its own, whose consumers it serves as a follower. It needs a secure cluster.
	Zoned bool
	// Bucket, if set, is Highwater's.
	Bucket *nodeapi.Bucket
}

// Process controls a node's process.
type Process interface {
	Start() error
	Crash()
	Pid() int
	Signal(syscall.Signal)
	DataDir() string
}

// Node is a member of a cluster.
type Node struct {
	Process
	ID int32
	// Address is the listener for clients. Pprof is set with Options.Profiling, and Metrics only for Highwater.
	Address, Pprof, Metrics string
}

// Cluster is a set of nodes that are both brokers and voters.
type Cluster struct {
	Options
	Nodes []Node

	security *security // nil with Options.Plaintext
	admin    *kgo.Client
	topics   int
	proxies  []*delayproxy.Proxy
}

// New configures a cluster without starting it.
func New(ctx context.Context, options Options) (*Cluster, error) {
	c := &Cluster{Options: options}
	err := os.MkdirAll(c.Dir, 0o755)
	if err != nil {
		return nil, err
	}
	switch c.System {
	case report.Highwater, report.Release:
		err = c.configureHighwater()
	case report.Kafka:
		err = c.configureKafka(ctx)
	case report.Floor:
		err = c.configureFloor()
	}
	if err != nil {
		return nil, fmt.Errorf("configure %s: %w", c.System, err)
	}
	admin := Impatient()
	if !c.Plaintext {
		admin = append(admin, c.security.as(c.security.admin)...)
	}
	c.admin, err = newClient(c.Addresses(), admin)
	return c, err
}

// Start starts all nodes, creates the users, and waits until each node knows all 3 as brokers.
func (c *Cluster) Start(ctx context.Context) error {
	for _, n := range c.Nodes {
		if err := n.Start(); err != nil {
			return err
		}
	}
	if !c.Plaintext {
		if err := c.security.createUsers(ctx); err != nil {
			return err
		}
	}
	return c.AwaitHealthy(ctx)
}

// Prepare follows Start. It enables the features that only some workloads need, and checks that ACLs are enforced.
func (c *Cluster) Prepare(ctx context.Context) error {
	if c.System == report.Highwater || c.System == report.Release {
		if err := c.enableFeatures(ctx); err != nil {
			return err
		}
	}
	if c.Zoned && c.System == report.Highwater {
		if err := c.mapZones(ctx); err != nil {
			return err
		}
	}
	if c.Plaintext {
		return nil
	}
	return c.verifyEnforcement(ctx)
}

// Stop kills all nodes.
func (c *Cluster) Stop() {
	c.admin.Close()
	for _, n := range c.Nodes {
		n.Crash()
	}
	for _, p := range c.proxies {
		p.Close()
	}
}

// Remove deletes the data and logs of a stopped cluster.
func (c *Cluster) Remove() error { return os.RemoveAll(c.Dir) }

// Pids returns the process ids of the running nodes.
func (c *Cluster) Pids() []int {
	var pids []int
	for _, n := range c.Nodes {
		pids = append(pids, n.Pid())
	}
	return pids
}

// Addresses returns the listeners for clients.
func (c *Cluster) Addresses() []string {
	var addresses []string
	for _, n := range c.Nodes {
		addresses = append(addresses, n.Address)
	}
	return addresses
}

// Client returns a client of the application. By default, it produces with acks=all, idempotence, no linger and no
// compression to the partition that each record names.
func (c *Cluster) Client(options ...kgo.Opt) (*kgo.Client, error) {
	if !c.Plaintext {
		options = append(c.security.as(c.security.application), options...)
	}
	return newClient(c.Addresses(), options)
}

func newClient(addresses []string, options []kgo.Opt) (*kgo.Client, error) {
	defaults := []kgo.Opt{
		kgo.SeedBrokers(addresses...), kgo.DisableClientMetrics(), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
	}
	return kgo.NewClient(append(defaults, options...)...)
}

// Impatient returns client options that retry after 10 ms, so that a measured delay is the cluster's.
func Impatient() []kgo.Opt {
	const delay = 10 * time.Millisecond
	return []kgo.Opt{kgo.MetadataMinAge(delay), kgo.RetryBackoffFn(func(int) time.Duration { return delay })}
}

// freeAddresses fills in unused loopback addresses.
func freeAddresses(from *nodes.Addresses, addresses ...*string) error {
	var errs []error
	for _, address := range addresses {
		free, err := from.Free()
		*address, errs = free, append(errs, err)
	}
	return errors.Join(errs...)
}
