package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/test/nodes"
)

// broker is a node of Highwater or of Apache Kafka.
type broker interface {
	Start() error
	Crash()
}

// cluster is the system under test, with a client that checks the results of the programs under test.
type cluster struct {
	brokers   map[int32]broker
	seeds     []string
	isKafka   bool
	security  *security // nil if the cluster is not secured
	addresses *nodes.Addresses
	client    *kgo.Client
	admin     *kadm.Client
}

// highwaterConfig has the defaults of config/samples, and allows Flink's default transaction timeout.
const highwaterConfig = `defaults: {replicationFactor: 3, minInSyncReplicas: 2, autoCreateTopics: true}
transactions: {maxTimeout: 1h}
`

func startHighwater(ctx context.Context, bin, dir string, s suite) (*cluster, error) {
	highwater, err := nodes.Prepare(nodes.Options{Bin: bin, Dir: dir, Voters: []int32{1, 2, 3}, Config: highwaterConfig})
	if err != nil {
		return nil, err
	}
	c := &cluster{brokers: map[int32]broker{}, addresses: highwater.Addresses, seeds: highwater.Seeds()}
	if s.secured {
		if c.security, err = newSecurity(dir, highwater.EnforceACLs(), highwater.Host); err != nil {
			return nil, err
		}
	}
	for i, n := range highwater.Voters {
		if s.racks {
			n.Extra.Flags = append(n.Extra.Flags, "--rack="+zoneOf(n.ID))
		}
		if s.secured {
			if err := c.security.secureNode(i, n); err != nil {
				return nil, err
			}
		}
		c.brokers[n.ID] = n
	}
	return c, c.start(ctx)
}

const kafkaProperties = `default.replication.factor=%d
transaction.state.log.min.isr=1
transaction.max.timeout.ms=3600000
log.cleaner.dedupe.buffer.size=2097152
`

func startKafka(ctx context.Context, dir string, count int, secured bool) (_ *cluster, err error) {
	c := &cluster{brokers: map[int32]broker{}, isKafka: true, addresses: nodes.NewAddresses()}
	options := kafkacluster.Options{
		Dir: dir, Size: count, Free: c.addresses.Free, Listeners: []string{"PLAINTEXT"},
		Properties: fmt.Sprintf(kafkaProperties, count),
	}
	if secured {
		if c.security, err = newSecurity(dir, mtlstest.NewCA("cluster"), c.addresses.Host); err != nil {
			return nil, err
		}
		c.security.secureKafka(&options)
	}
	kafka, err := kafkacluster.New(options)
	if err != nil {
		return nil, err
	}
	c.seeds = kafka.Addresses("PLAINTEXT")
	if secured {
		c.security.saslSeeds, c.security.certificateSeeds = kafka.Addresses("SASL_SSL"), kafka.Addresses("SSL")
	}
	for i, n := range kafka {
		c.brokers[int32(i+1)] = n
	}
	if err := kafka.Format(ctx, nodes.ClusterID.String()); err != nil {
		return nil, err
	}
	return c, c.start(ctx)
}

// start starts the brokers and waits until each knows all the others.
func (c *cluster) start(ctx context.Context) (err error) {
	// Some clients need a further library for franz-go's default, snappy.
	c.client, err = c.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	c.admin = kadm.NewClient(c.client)
	for _, b := range c.brokers {
		err = errors.Join(err, b.Start())
	}
	if err == nil {
		err = nodes.WaitFor(ctx, patience, func(ctx context.Context) error { return c.healthy(ctx) })
	}
	if err != nil {
		c.stop()
	}
	return err
}

func (c *cluster) stop() {
	c.client.Close()
	for _, b := range c.brokers {
		b.Crash()
	}
}

func (c *cluster) connect(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(c.seeds...), kgo.MetadataMinAge(100*time.Millisecond))...)
}

func (c *cluster) healthy(ctx context.Context, topics ...string) error {
	return kafkacluster.Healthy(ctx, c.client, len(c.brokers), topics...)
}
