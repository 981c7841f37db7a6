// Command kafkamirror migrates from a 3-node Apache Kafka to a local cluster with a Mirror, while producers write and brokers on
// both sides and the operator are killed. KAFKA_VERSION selects the source's release.
//
// Run it from the root of the source tree. It exits 3 if Java or Kafka's jars are unavailable.
package main

import (
	"context"
	"flag"
	"path/filepath"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/devcluster"
)

// patience limits every wait, and timeout the whole migration.
const patience, timeout = 4 * time.Minute, 30 * time.Minute

func main() {
	bench := flag.Bool("bench", false, "compare the throughput and CPU of a Mirror with those of MirrorMaker 2 instead")
	write := flag.Bool("write", false, "with -bench, put the table into "+benchmark.Page)
	(&devcluster.Proof{
		// The fault proxies would use half as much CPU as the brokers, and only kills are needed.
		Name: "kafka-mirror", Options: devcluster.Options{MaxBackoff: time.Second, DirectPeers: true},
		Ready: kafkacluster.FetchOracle,
		Run:   func(ctx context.Context, p *devcluster.Proof) error { return run(ctx, p, *bench, *write) },
	}).Main()
}

func run(ctx context.Context, p *devcluster.Proof, bench, write bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(timeout))
	defer cancel()
	m := &migration{Proof: p, groups: []*group{{id: "billing", topic: plain}, {id: "audit", topic: transactional}}}
	work, env := m.migrate, []string(nil)
	if bench {
		work = func(ctx context.Context) error { return m.benchmark(ctx, write) }
		env = []string{"KAFKA_JVM=server"}
	}
	if m.source, err = newKafka(ctx, filepath.Join(filepath.Dir(p.Dir), "kafka"), env); err != nil {
		return err
	}
	defer m.source.stop()
	return work(ctx)
}
