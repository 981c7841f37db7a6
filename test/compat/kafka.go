package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/internal/mtls/mtlstest"
	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/test/nodes"
)

const kafkaProperties = `default.replication.factor=%[1]d
offsets.topic.replication.factor=%[1]d
transaction.state.log.replication.factor=%[1]d
transaction.state.log.min.isr=1
transaction.max.timeout.ms=3600000
log.cleaner.dedupe.buffer.size=2097152
`

func startKafka(ctx context.Context, dir string, count int, secured bool) (*cluster, error) {
	c := &cluster{brokers: map[int32]broker{}, isKafka: true, addresses: nodes.NewAddresses()}
	var addresses []kafkacluster.Addresses
	for range count {
		seed, err1 := c.addresses.Free()
		controller, err2 := c.addresses.Free()
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		c.seeds, addresses = append(c.seeds, seed), append(addresses, kafkacluster.Addresses{Client: seed, Controller: controller})
	}
	if secured {
		var err error
		if c.security, err = newSecurity(dir, mtlstest.NewCA("cluster"), c.addresses, count); err != nil {
			return nil, err
		}
	}
	combined := kafkacluster.Combined(dir, addresses)
	for i, n := range combined {
		n.Properties += fmt.Sprintf(kafkaProperties, count)
		if secured {
			n.Properties += c.security.kafkaProperties(i, addresses[i].Listeners())
			n.Env = []string{c.security.javaEnvironment()}
		}
		c.brokers[int32(i+1)] = n
	}
	if err := kafkacluster.Format(ctx, combined, nodes.ClusterID.String()); err != nil {
		return nil, err
	}
	return c, c.start(ctx)
}
